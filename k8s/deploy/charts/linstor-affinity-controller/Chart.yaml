apiVersion: v2
name: linstor-affinity-controller
description: For existing installation scripts; the operator runs this component already
version: 0.0.0 # set by package.sh
kubeVersion: ">=1.30.0-0"
