#!/usr/bin/env bash
# Tests a file system that pods on two nodes share. BIN and BED are as in bed.sh. The NFS client is libnfs, so that
# the test works on kernels without NFS support. If the kernel has an NFS client, the pods must run too.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

k apply -f shared.yaml >/dev/null
k wait pvc/shared --for=jsonpath='{.status.phase}'=Bound --timeout="${wait_timeout}s" >/dev/null
volume=$(k get pvc shared -o jsonpath='{.spec.volumeName}')
until_ok k -n "$ns" wait "deploy/nfs-$volume" --for=condition=Available --timeout="${wait_timeout}s"
at=nfs://$(k -n "$ns" get "service/nfs-$volume" -o jsonpath='{.spec.clusterIP}')/$volume
exported() { k get events --field-selector involvedObject.name=shared,reason=VolumeExported -o jsonpath='{.items[*].message}' | grep -q 'exported over NFS on node n'; }
until_ok exported

put() { echo "$2" >"$BED/word"; until_ok ./bed.sh in "$1" nfs-cp "$BED/word" "$at/$2?version=4&nfsport=12049"; }
has() { [ "$(./bed.sh in "$1" nfs-cat "$at/$2?version=4&nfsport=12049")" = "$2" ]; }
put 1 one
put 2 two
until_ok has 1 two
until_ok has 2 one

k -n "$ns" delete pod -l "holdfast.storage/shared-volume=nfs-$volume" --wait >/dev/null
until_ok has 2 one

k patch pvc shared -p '{"spec":{"resources":{"requests":{"storage":"500Mi"}}}}' >/dev/null
k wait pvc/shared --for=jsonpath='{.status.capacity.storage}'=500Mi --timeout="${wait_timeout}s" >/dev/null
server=$(k -n "$ns" get pods -l "holdfast.storage/shared-volume=nfs-$volume" -o jsonpath='{.items[0].spec.nodeName}')
mountpoint=$(./bed.sh in "${server#n}" awk -v v="/nfs-$volume/mount/data" 'index($2, v) {print $2}' /proc/mounts)
grown() { [ "$(./bed.sh in "${server#n}" df --output=size -BM "$mountpoint" | tr -dc 0-9)" -gt 400 ]; }
until_ok grown

if grep -qw nfs4 /proc/filesystems; then
  k rollout status daemonset/shared --timeout="${wait_timeout}s" >/dev/null
else
  refused() { k get events | grep -q "unknown filesystem type 'nfs4'"; }
  until_ok refused
  echo "      (this kernel has no NFS client: the pods' mounts were tested only until the kernel rejected them)"
fi
k delete daemonset shared --wait >/dev/null
k delete pvc shared --wait --timeout="${wait_timeout}s" >/dev/null
deleted() { ! k get pv | grep -q "$volume"; }
until_ok deleted
