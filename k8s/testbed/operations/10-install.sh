# shellcheck shell=bash
install_with_kustomize
storage_class plain 'storagePool: pool1, layerList: storage'
storage_class xfs 'storagePool: pool1, layerList: storage, csi.storage.k8s.io/fstype: xfs'
step "Holdfast is running"
