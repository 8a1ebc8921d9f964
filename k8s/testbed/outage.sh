#!/usr/bin/env bash
# Stops the controller, and then the API server for OUTAGE seconds (default 30). Volumes in use must keep working.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

writable() { ./bed.sh in "$node" dd if=/dev/zero of="$mountpoint/probe" count=1 conv=fsync status=none; }
controllers() { k patch linstorcluster linstorcluster --type merge -p "{\"spec\":{\"controller\":{\"replicas\":$1}}}" >/dev/null; }
node=$(node_of quick | tr -d n)
mountpoint=$(./bed.sh in "$node" awk -v v="$(k get pvc quick -o jsonpath='{.spec.volumeName}')/mount" 'index($2, v) {print $2}' /proc/mounts)

controllers 0
until_ok shows 'No resources' k get -n "$ns" pods -l app.kubernetes.io/component=linstor-controller
claim without-controller | k create -f - >/dev/null
until_ok shows 'Unavailable.*linstor-controller' k describe pvc without-controller
until_ok shows 'the controller cannot be reached' k describe linstorcluster
writable
controllers 1
await pvc/without-controller --for=jsonpath='{.status.phase}'=Bound

server=$(./bed.sh in 1 pgrep -x kube-apiserver)
./bed.sh in 1 kill -STOP "$server"
sleep "${OUTAGE:-30}" # the outage itself
writable
./bed.sh in 1 kill -CONT "$server"
until_ok k get --raw /readyz
claim after-outage | k create -f - >/dev/null
await pvc/after-outage --for=jsonpath='{.status.phase}'=Bound
starts quick 1
