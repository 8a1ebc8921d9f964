# shellcheck shell=bash
# A new disk extends a pool that is in use. Then the pool is emptied on the node of a pod that needs a local disk.
pool_mib() { vm n2 'lvs --noheadings --nosuffix --units m -o lv_size drbdpool/thinpool | cut -d. -f1'; }
size=$(pool_mib)
vm n2 'modprobe -a sd_mod; modprobe scsi_debug dev_size_mb=1100; udevadm settle; test -b /dev/sda'
k apply -f - >/dev/null <<<'{apiVersion: piraeus.io/v1, kind: LinstorSatelliteConfiguration, metadata: {name: with-new-disk}, spec: {
  nodeSelector: {kubernetes.io/hostname: n2},
  storagePools: [{name: lvm-thin, lvmThinPool: {volumeGroup: drbdpool, thinPool: thinpool}, source: {hostDevices: [/dev/vdb, /dev/sda]}}]}}'
has_grown() { [ "$(pool_mib)" -gt $((size + 1000)) ]; }
until_ok has_grown
await linstorsatellite/n2 --for=condition=HostDevicesUsed
progresses jenkins
step "a new entry of hostDevices extended a thin pool that is in use"

writer pinned local-only
progresses pinned
node=$(node_of pinned-0) volume=$(volume_of data-pinned-0)
for target in n2 n3 n4; do vm $target "test -e /dev/drbdpool/${volume}_00000" &>/dev/null || break; done
linstor resource move "$volume" --node "$node"
until_ok shows 'needs a local disk' linstor --machine-readable operation list
vm "$node" "test -e /dev/drbdpool/${volume}_00000"
shows "$node" k get pv "$volume" -o jsonpath='{.spec.nodeAffinity}'
k scale statefulset pinned --replicas 0 >/dev/null
has_left() { [[ $(k get pv "$volume" -o jsonpath='{.spec.nodeAffinity}') == *$target* ]] && vm "$node" "test ! -e /dev/drbdpool/${volume}_00000"; }
until_ok has_left
synced=$(acknowledged pinned)
k scale statefulset pinned --replicas 1 >/dev/null
has_records pinned-0 "$synced"
k delete statefulset/pinned pvc/data-pinned-0 --wait=false >/dev/null
step "a move waited until the pod that needs the local disk had stopped"
