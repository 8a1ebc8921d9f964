#!/usr/bin/env bash
# Scenario: Kubernetes' external storage suite, on volumes without replication.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh
. upstream/lib.sh

install_with_kustomize
upstream_suite true 99 'storagePool: pool1, layerList: storage'
step "Kubernetes' external storage suite passes"
