apiVersion: v2
name: linstor
description: Holdfast's operator and a storage cluster, from values for version 1 of LINSTOR's operator
version: 0.0.0 # set by package.sh
kubeVersion: ">=1.30.0-0"
dependencies:
- {name: linstor-operator, version: ">=0.0.0-0"}
