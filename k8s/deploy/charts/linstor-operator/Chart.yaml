apiVersion: v2
name: linstor-operator
description: Holdfast's operator
version: 0.0.0 # set by package.sh
kubeVersion: ">=1.30.0-0"
