#!/usr/bin/env bash
# Checks that the satellite freezes a file system that is mounted outside its container.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

n=$(node_of db-1) volume=$(k get pvc data-db-1 -o jsonpath='{.spec.volumeName}')
./bed.sh in "${n#n}" sh -c "cd /var/lib/kubelet/pods/*/volumes/*/$volume/mount && echo never-synced >cached"
shows 'at the same point in time' linstor snapshot create "$volume" frozen
./bed.sh in "${n#n}" grep -q never-synced "/var/lib/linstor-pools/pool1/${volume}_00000_frozen.img" || fail "the cached data is missing from the snapshot"
linstor snapshot delete "$volume" frozen >/dev/null
