apiVersion: v2
name: linstor
description: Holdfast's operator and a storage cluster, configured with the values of LINSTOR's operator version 1
version: 0.0.0 # set by package.sh
kubeVersion: ">=1.30.0-0"
dependencies:
- {name: linstor-operator, version: ">=0.0.0-0"}
