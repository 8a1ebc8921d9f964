# shellcheck shell=bash
# Helpers for snapshots, and for the bucket of the snapshot class in offsite.yaml. BED/s3 holds the bucket and its keys.

# start_s3 serves the bucket over HTTPS on n1.
start_s3() {
  if [ ! -d "$BED/s3" ]; then
    mkdir -p "$BED/s3/backups"
    certificate s3/ca
    certificate s3/server -CA "$BED/s3/ca.crt" -CAkey "$BED/s3/ca.key" -addext subjectAltName=IP:10.77.0.1
    openssl rand -hex 32 >"$BED/s3/encryption-key"
  fi
  ROOT_ACCESS_KEY=admin ROOT_SECRET_KEY=only-for-tests daemon s3 "$BIN/versitygw" --region us-west-2 --port 10.77.0.1:7070 \
    --cert "$BED/s3/server.crt" --key "$BED/s3/server.key" posix "$BED/s3"
}

# create_s3_secret [FLAG…]: creates the secret of the snapshot class.
create_s3_secret() {
  k create secret generic -n "$ns" s3-access --from-literal access-key=admin --from-literal secret-key=only-for-tests \
    --from-file "$BED/s3/ca.crt" --from-file "$BED/s3/encryption-key" "$@" >/dev/null
}

backup_count() { find "$BED/s3/backups" -name "${1:-}*.meta" | wc -l; }

# is_unreadable TEXT: checks that the bucket has objects, and that none contains the text, whether compressed or not.
is_unreadable() {
  local object
  [ "$(backup_count)" != 0 ] || fail "the bucket is empty"
  for object in "$BED"/s3/backups/*; do
    [ "$(zstd -dcf <"$object" 2>/dev/null | grep -acF -- "$1")" = 0 ] || fail "$object is not encrypted"
  done
}

# snapshot NAME CLAIM CLASS: takes a snapshot and waits until it is ready.
snapshot() {
  k apply -f - >/dev/null <<<"{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {name: $1},
    spec: {volumeSnapshotClassName: $3, source: {persistentVolumeClaimName: $2}}}"
  await "volumesnapshot/$1" --for=jsonpath='{.status.readyToUse}'=true
}

content_of() { k get volumesnapshot "$1" -o jsonpath='{.status.boundVolumeSnapshotContentName}'; }

# delete_local_snapshot NAME CLAIM: leaves only the backup of a snapshot, so that a restore has to download it.
delete_local_snapshot() { linstor snapshot delete "$(volume_of "$2")" "snapshot-$(content_of "$1" | cut -d- -f2-)" >/dev/null; }
