# shellcheck shell=bash
# Helpers for the steps of operations.sh, which run in the parent directory.
. ./lib.sh
busybox=registry.k8s.io/e2e-test-images/busybox:1.37.0-1

in_pod() { k exec "$1" -- sh -c "$2"; }

# storage_class NAME PARAMETERS [BINDING]
storage_class() {
  k apply -f - >/dev/null <<<"{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $1}, provisioner: linstor.csi.linbit.com,
    allowVolumeExpansion: true, volumeBindingMode: ${3:-WaitForFirstConsumer}, parameters: {$2}}"
}

# new_claim NAME CLASS SIZE [SNAPSHOT]
new_claim() {
  k apply -f - >/dev/null <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1}, spec: {storageClassName: $2, accessModes: [ReadWriteOnce],
    resources: {requests: {storage: $3}}, ${4:+dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: $4\}}}}"
}

# consumer NAME [NODE]: creates a Deployment that mounts the claim NAME at /data, and waits for its pod.
consumer() {
  k apply -f - >/dev/null <<X
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      nodeSelector: {${2:+kubernetes.io/hostname: $2}}
      containers: [{name: shell, image: "$busybox", volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: $1}}]
X
  await "deploy/$1" --for=condition=Available
}

# write NAME TEXT and contains NAME TEXT: write and check a file on the volume of a consumer.
write() { in_pod "deploy/$1" "echo $2 >/data/file; sync /data/file /data"; }
contains() { shows "^$2$" in_pod "deploy/$1" 'cat /data/file'; }

# remove NAME…: deletes consumers and their claims, and waits until their volumes are gone.
remove() {
  local name volumes=()
  for name in "$@"; do volumes+=("pv/$(volume_of "$name")"); done
  k delete deploy,pvc "$@" --ignore-not-found --timeout="${wait_timeout}s" >/dev/null
  await "${volumes[@]}" --for=delete
}
