#!/usr/bin/env bash
# Checks that the ranges that the driver returns as snapshot metadata match the writes to a real device.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

address=$(k get -n "$ns" service/linstor-controller -o jsonpath='{.spec.clusterIP}')
token=$(k get -n "$ns" secret/linstor-api-token -o jsonpath='{.data.token}' | base64 -d)
api() { ./bed.sh in 1 curl -sS --noproxy '*' -H @- "http://$address:3370/v1/resource-definitions/raw/$1" <<<"Authorization: Bearer $token"; }

{
  linstor resource-definition create raw
  linstor volume-definition create raw 64M
  linstor resource create n1 raw --storage-pool pool1 --layer-list storage
  device=$(api resources/n1/volumes/0 | grep -o '/dev/loop[0-9]*' | sort -u)
  for mib in 8 32; do
    dd if=/dev/urandom of="$device" bs=1M count=1 seek=$mib conv=fsync status=none
    linstor snapshot create raw "after-$mib"
  done
} >/dev/null
shows '{"offset":8388608,"length":1048576},{"offset":33554432,"length":1048576}' api snapshots/after-32/extents/0
shows '\[{"offset":33554432,"length":1048576}]' api 'snapshots/after-32/extents/0?base=after-8'
for mib in 8 32; do linstor snapshot delete raw "after-$mib" >/dev/null; done
linstor resource-definition delete raw >/dev/null
