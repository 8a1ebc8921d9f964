# shellcheck shell=bash
# Snapshots of a volume under load, in the cluster and in an S3 bucket behind HTTPS.
k apply -f - >/dev/null <<<'{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotClass, metadata: {name: local},
  driver: linstor.csi.linbit.com, deletionPolicy: Delete}'
synced=$(acknowledged jenkins) node=$(node_of jenkins-0) volume=$(volume_of data-jenkins-0)
snapshot first data-jenkins-0 local
# Only a freeze leaves the journal of a mounted file system clean.
features=$(vm "$node" "lv=drbdpool/\$(lvs --noheadings -o lv_name -S origin=${volume}_00000 | xargs)
  lvchange -qq -ay -K \$lv; dumpe2fs -h /dev/\$lv 2>/dev/null | grep '^Filesystem features'; lvchange -qq -an \$lv")
[[ $features != *needs_recovery* ]] || fail "the file system was not frozen: $features"
progresses jenkins
restore restored first $replicated jenkins
has_records restored "$synced"
restore converted first encrypted jenkins
has_records converted "$synced"
is_encrypted converted
k delete pod,pvc restored converted --wait=false >/dev/null
step "a snapshot of the frozen file system has all synced records, also when it is restored into an encrypted class"

certificate ca
certificate s3 -CA "$BED/ca.crt" -CAkey "$BED/ca.key" -addext subjectAltName=IP:10.77.0.1
mkdir -p "$BED/s3/backups"
ROOT_ACCESS_KEY=admin ROOT_SECRET_KEY=only-for-tests daemon s3 "$BIN/versitygw" --region us-west-2 --port 10.77.0.1:7070 \
  --cert "$BED/s3.crt" --key "$BED/s3.key" posix "$BED/s3"
k create secret generic -n "$ns" s3-access --from-literal access-key=admin --from-literal secret-key=only-for-tests --from-file "$BED/ca.crt" >/dev/null
k apply -f lab/offsite.yaml >/dev/null
synced=$(acknowledged jenkins)
snapshot offsite data-jenkins-0 offsite
# Without the snapshot in the cluster, the restore has to download the backup.
content=$(k get volumesnapshot offsite -o jsonpath='{.status.boundVolumeSnapshotContentName}')
linstor snapshot delete "$(volume_of data-jenkins-0)" "snapshot-${content#snapcontent-}" >/dev/null
restore downloaded offsite $replicated jenkins
has_records downloaded "$synced"
until_ok in_sync n2 "$(volume_of downloaded)" 3
k delete pod,pvc downloaded --wait=false >/dev/null
step "a backup was uploaded to S3 over HTTPS and restored with all synced records"
