#!/usr/bin/env bash
# Applies the manifests of the LINSTOR guides for Kubernetes, in order, to a cluster of bed.sh. The header of each file lists
# checks ("see: KUBECTL ARGS => PATTERN"), preparatory commands ("do:") and flags for apply ("with:").
# Images and disks that need a network or a cloud are replaced by local equivalents.
set -euo pipefail
cd "$(dirname "$0")"
. ./lib.sh

# fill_names substitutes the names that only the cluster knows, as a reader of the guides would.
fill_names() {
  if grep -q '_NAME' "$1"; then
    local volume backup
    volume=$(k get pvc -n jenkins jenkins -o jsonpath='{.spec.volumeName}')
    backup=$(k exec -n linbit-sds deploy/linstor-controller -- linstor --no-color backup list s3-us-west-2 | grep -o 'snapshot-[a-z0-9-]*' | head -n 1)
    sed "s/VOLUME_NAME/$volume/g; s/BACKUP_NAME/$backup/g" "$1"
  else
    cat "$1"
  fi
}

mkdir -p "$BED/s3/backups"
ROOT_ACCESS_KEY=admin ROOT_SECRET_KEY=bed-of-tests setsid ./bed.sh in 1 "$BIN/versitygw" --region us-west-2 --port 10.77.0.1:7070 posix "$BED/s3" >"$BED/s3.log" 2>&1 </dev/null &
scheduler=$(k kustomize ../deploy/scheduler | sed "s/piraeus-datastore/$ns/")
k apply -f - <<<"$scheduler" >/dev/null
for f in guides/[0-9]*.yaml; do
  text=$(fill_names "$f")
  while read -r line; do
    read -ra args <<<"$line"
    k "${args[@]}" >/dev/null
  done < <(sed -n 's/^# do: //p' <<<"$text")
  read -ra flags <<<"$(sed -n 's/^# with: //p' <<<"$text")"
  k apply "${flags[@]}" -f - <<<"$text" >/dev/null
  while read -r line; do
    read -ra args <<<"${line% => *}"
    until_ok shows "${line##* => }" k "${args[@]}"
  done < <(sed -n 's/^# see: //p' <<<"$text")
done
k delete -f - <<<"$scheduler" >/dev/null
k delete -f guides/05-classes.yaml -f guides/15-first-volume.yaml -f guides/40-satellites.yaml --wait >/dev/null
k delete linstorsatelliteconfiguration storage-pool-ratio >/dev/null
k delete statefulset,pod,volumesnapshot,pvc --all -n jenkins --wait --timeout=120s >/dev/null
k delete storageclass linstor-csi-lvm-thin-r{1,2,3} >/dev/null
# Removing their patch restarts the satellites.
until_ok shows '^$' k get -n "$ns" pods -o jsonpath='{..env[?(@.name=="LB_HOW")].value}'
k rollout status -n "$ns" daemonsets --timeout="${wait_timeout}s" >/dev/null
for n in n1 n2 n3; do until_ok shows "$n.*Online" linstor node list; done
