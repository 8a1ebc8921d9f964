#!/usr/bin/env bash
# Scenario: Kubernetes' external storage suite, on volumes without replication.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh
. upstream/lib.sh

install_with_kustomize
# The file system is XFS, because growing a mounted ext4 needs CAP_SYS_RESOURCE, which the host may not have.
upstream_suite true 109 'storagePool: pool1, layerList: storage, csi.storage.k8s.io/fstype: xfs'
step "Kubernetes' external storage suite passes"
