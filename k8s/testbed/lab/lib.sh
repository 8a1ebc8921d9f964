# shellcheck shell=bash
# Helpers for the lab steps, which run in the parent directory.
. ./lib.sh
replicated=linstor-csi-lvm-thin-r3

vm() { lab/vms.sh in "${1#n}" "$2"; }
condition() { k get "$1" -o jsonpath="{.status.conditions[?(@.type==\"$2\")].message}"; }

# push BUILD IMAGE…: uploads images of the build "old" or "new".
push() {
  local image
  for image in "${@:2}"; do ./bed.sh in 1 "$BIN/image" push -to $registry "$BIN/lab/$1/images/holdfast-$image.tar" >/dev/null; done
}

# writer NAME CLASS [NODE]: creates a StatefulSet that appends to a ledger on a new volume, and prefers the node.
writer() {
  k apply -f - >/dev/null <<X
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      nodeSelector: {lab: vm}
      affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [
        {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [${3:-any}]}]}}]}}
      securityContext: {runAsUser: 1000, fsGroup: 1000}
      containers: [{name: ledger, image: "localhost/ledger:1", args: [/data/ledger, $1, "10.77.0.1:9000"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: $2, accessModes: [ReadWriteOnce], resources: {requests: {storage: 96Mi}}}
X
}

# stop_writers NAME…: an emulated node with more than two writers is too slow for the deadline of a snapshot.
stop_writers() {
  local name
  k scale statefulset "$@" --replicas 0 >/dev/null
  for name in "$@"; do until_ok shows 'No resources' k get pods -l "app=$name"; done
}

# acknowledged NAME: prints how many records the writer has synced, according to the witness on n1.
acknowledged() { awk -v name="$1" '$1 == name && $2 > most {most = $2} END {print most + 0}' "$BED/witness.log"; }
has_acknowledged() { [ "$(acknowledged "$1")" -ge "$2" ]; }
# progresses NAME: waits until the writer has synced ten more records.
progresses() { until_ok has_acknowledged "$1" $(($(acknowledged "$1") + 10)); }

# has_records POD COUNT: checks that the pod found at least COUNT intact records when it started.
has_records() {
  local found
  until_ok shows '^verified\|^ledger:' k logs "$1"
  found=$(k logs "$1" | sed -n 's/^verified //p')
  [ "${found:-0}" -ge "$2" ] || fail "$1 should have $2 records: $(k logs "$1")"
}

# restore NAME SNAPSHOT CLASS LEDGER: creates a claim from a snapshot, and a pod that verifies it through a read-only mount.
restore() {
  k apply -f - >/dev/null <<X
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec:
  storageClassName: $3
  accessModes: [ReadWriteOnce]
  dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: $2}
  resources: {requests: {storage: 160Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  nodeSelector: {lab: vm}
  restartPolicy: Never
  containers: [{name: ledger, image: "localhost/ledger:1", args: [/data/ledger, $4], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: $1, readOnly: true}}]
X
}

# in_sync NODE VOLUME REPLICAS: checks that DRBD on the node sees that many UpToDate replicas.
in_sync() { [ "$(vm "$1" "drbdsetup status $2" | grep -c 'disk:UpToDate')" = "$3" ]; }

# has_vote_in_each_zone VOLUME: checks that DRBD runs the volume in all three zones.
has_vote_in_each_zone() {
  local n
  for n in n2 n3 n4; do vm $n "drbdsetup status $1" >/dev/null || return; done
}

# is_encrypted CLAIM: checks on the disks that the claim has two replicas, and that neither holds clear text.
is_encrypted() {
  local volume disks n
  volume=$(volume_of "$1")
  # Every ext4 file system has this directory, so its name would show on a disk that is not encrypted.
  disks=$(for n in n2 n3 n4; do
    vm $n "for d in /dev/drbdpool/${volume}_00000; do test ! -e \$d || echo \$(blkid -po value -s TYPE \$d) \$(grep -ac 'lost+found' \$d); done"
  done | xargs)
  [ "$disks" = "crypto_LUKS 0 crypto_LUKS 0" ] || fail "$1 should have two encrypted replicas, found: $disks"
}

# writers identifies the running containers of the first two writers.
writers() { k get pod jenkins-0 vault-0 -o jsonpath='{range .items[*]}{.metadata.uid} {.status.containerStatuses[0].restartCount} {end}'; }
