# shellcheck shell=bash
# Three emulated nodes on two cores can need more than the default of 10 seconds for a snapshot.
linstor controller set-property Snapshot/MaxPause 60 >/dev/null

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

start_s3
create_s3_secret
k apply -f offsite.yaml >/dev/null
synced=$(acknowledged jenkins)
snapshot offsite data-jenkins-0 offsite
delete_local_snapshot offsite data-jenkins-0
restore downloaded offsite $replicated jenkins
has_records downloaded "$synced"
until_ok in_sync n2 "$(volume_of downloaded)" 3
k delete pod,pvc downloaded --wait=false >/dev/null
step "a backup was uploaded to S3 over HTTPS and restored with all synced records"
