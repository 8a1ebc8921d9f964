#!/usr/bin/env bash
# Runs the CSI conformance suite against the driver's pod on n1.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

echo '{storagePool: pool1, layerList: storage, nodeList: n1}' >"$BED/parameters.yaml"
echo '{property.linstor.csi.linbit.com/Aux/tier: gold}' >"$BED/mutable.yaml"
# The node plugin has a read-only token, so the CSI controller's socket serves the controller requests.
pod=$(k get pods -n "$ns" -l app.kubernetes.io/component=linstor-csi-controller -o jsonpath='{.items[0].metadata.uid}')
ln -sf "$BED"/n?/kubelet/pods/"$pod"/volumes/kubernetes.io~empty-dir/socket-dir/csi.sock "$BED/controller.sock"
# The suite expands a mounted ext4 file system, which requires CAP_SYS_RESOURCE. local.sh covers expansion with XFS.
skip=()
((0x$(awk '$1 == "CapBnd:" {print $2}' /proc/self/status) >> 24 & 1)) || skip=(--ginkgo.skip 'node-expand is called after node-publish')
./bed.sh in 1 "$BIN/csi-sanity" --ginkgo.no-color "${skip[@]}" --csi.endpoint unix:///var/lib/kubelet/plugins/linstor.csi.linbit.com/csi.sock \
  --csi.controllerendpoint "unix://$BED/controller.sock" \
  --csi.mountdir /var/lib/kubelet/sanity-mount --csi.stagingdir /var/lib/kubelet/sanity-stage \
  --csi.testvolumeparameters "$BED/parameters.yaml" --csi.testvolumemutableparameters "$BED/mutable.yaml" \
  --csi.testvolumesize $((16 << 20)) --csi.testvolumeexpandsize $((32 << 20)) >"$BED/sanity.log" 2>&1 || fail "$(tail -n 30 "$BED/sanity.log")"
echo "      $(grep Passed "$BED/sanity.log")"
