apiVersion: v2
name: linstor-ha-controller
description: Placeholder for existing installation scripts; the operator already runs this component
version: 0.0.0 # set by package.sh
kubeVersion: ">=1.30.0-0"
