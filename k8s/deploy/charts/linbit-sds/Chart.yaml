apiVersion: v2
name: linbit-sds
description: A Holdfast storage cluster; install it into the namespace of linstor-operator
version: 0.0.0 # set by package.sh
kubeVersion: ">=1.30.0-0"
