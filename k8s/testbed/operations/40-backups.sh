# shellcheck shell=bash
# Encrypted incremental backups, deleted out of order, and restored while the bucket is briefly unreachable.
start_s3
k create secret generic -n "$ns" s3-access --from-literal access-key=admin --from-literal secret-key=only-for-tests \
  --from-file "encryption_key=$BED/s3/encryption-key" >/dev/null
k apply -f offsite.yaml >/dev/null
until_ok shows 'unknown key encryption_key' k describe volumesnapshotclass offsite
k delete secret -n "$ns" s3-access >/dev/null
create_s3_secret
step "a misnamed encryption key was refused with an event on the class"

new_claim notes plain 16Mi
consumer notes n2
for i in 1 2 3 4; do
  write notes "confidential-$i"
  snapshot "notes-$i" notes offsite
done
is_unreadable confidential
k delete volumesnapshot notes-2 notes-1 notes-4 --timeout="${wait_timeout}s" >/dev/null
[ "$(backup_count)" = 3 ] || fail "the bucket should have the third backup and its two bases: $(ls "$BED/s3/backups")"
step "encrypted incremental snapshots were deleted out of order"

new_claim far plain 16Mi notes-3
consumer far n1
contains far confidential-3
step "a restored claim followed its pod to a node without the snapshot"

k apply -f - >/dev/null <<<'{apiVersion: piraeus.io/v1, kind: LinstorSatelliteConfiguration, metadata: {name: rare},
  spec: {nodeSelector: {kubernetes.io/hostname: n3}, storagePools: [{name: rare, fileThinPool: {directory: /var/lib/linstor-pools/rare}}]}}'
until_ok shows rare linstor storage-pool list
storage_class rare 'storagePool: rare, layerList: storage' Immediate
delete_local_snapshot notes-3 notes
./bed.sh in 1 pkill -x versitygw
new_claim copy rare 16Mi notes-3
until_ok shows 'connection refused' events copy
start_s3
consumer copy
contains copy confidential-3
remove copy
step "after an outage of the bucket, a backup was restored on the only node that has the pool"
