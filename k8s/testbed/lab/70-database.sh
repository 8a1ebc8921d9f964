# shellcheck shell=bash
# The controller's database is lost under load, and restored from an automatic backup as in the guide.
label=holdfast.storage/database-backup
restart_controller() {
  k delete pod -n "$ns" -l app.kubernetes.io/component=linstor-controller >/dev/null
  k rollout status -n "$ns" deploy/linstor-controller --timeout="${wait_timeout}s" >/dev/null
}
fingerprint() { k get configmap -n "$ns" linstor-cluster -o jsonpath='{.data.fingerprint}'; }
original=$(fingerprint) before=$(writers)

k annotate linstorcluster linbit-sds holdfast.storage/uninstall=true >/dev/null
# Without a backup, the next one is due within a minute.
until_ok k delete databasechunks -n "$ns" -l $label
until_ok shows '^databasechunk' k get databasechunks -n "$ns" -l $label -o name
backup=$(k get databasechunks -n "$ns" -l $label -o go-template="{{index (index .items 0).metadata.labels \"$label\"}}")
k delete databasechunks -n "$ns" -l "!$label" >/dev/null
k annotate linstorcluster linbit-sds holdfast.storage/uninstall- >/dev/null
restart_controller
until_ok shows 'has a new database' k get events --field-selector reason=ClusterChanged
until_ok shows "$(volume_of data-jenkins-0)" condition linstorcluster/linbit-sds VolumesKnown
progresses jenkins
step "the database and the controller's pod were deleted, and the pods still write"

k get databasechunks -n "$ns" -l "$label=$backup" -o go-template='{{range .items}}{{base64decode .data}}{{end}}' | gunzip |
  k exec -i -n "$ns" deploy/linstor-controller -- holdfast-controller db import --force - >/dev/null
restart_controller
until_ok shows 'has left safe mode' linstor controller compare --confirm
until_ok shows "$original" fingerprint
until_ok shows "$(volume_of data-jenkins-0).*UpToDate" linstor resource list
await linstorcluster/linbit-sds --for=condition=Available
await linstorcluster/linbit-sds --for=condition=VolumesKnown
writer later encrypted
progresses later
[ "$(writers)" = "$before" ] || fail "a writer was restarted during the restore"
step "the backup restored the volumes, and a new encrypted volume works"
