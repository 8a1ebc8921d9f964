# shellcheck shell=bash
# Everything but the bucket and its keys is lost. A new cluster with another master passphrase restores the last backup.
bucket=$(mktemp -d "$BED.XXXX")
mv "$BED/s3" "$bucket"
lab/vms.sh down
./bed.sh down
./bed.sh up
mv "$bucket/s3" "$BED"
rmdir "$bucket"
passphrase=another . lab/10-install.sh
start_s3
create_s3_secret --from-literal passphrase=only-for-tests
k apply -f offsite.yaml >/dev/null
until_ok shows default/data-vault-0 plugin backup list offsite --details
k apply -f - >/dev/null <<X
---
{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotContent, metadata: {name: imported}, spec: {driver: linstor.csi.linbit.com,
 deletionPolicy: Retain, volumeSnapshotClassName: offsite, source: {snapshotHandle: "$last_backup"}, volumeSnapshotRef: {namespace: default, name: imported}}}
---
{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {name: imported}, spec: {source: {volumeSnapshotContentName: imported}}}
X
restore recovered imported encrypted vault
has_records recovered "$in_last_backup"
is_encrypted recovered
step "a new cluster restored the last backup with all $in_last_backup synced records"
