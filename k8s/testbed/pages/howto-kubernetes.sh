# shellcheck shell=bash
# The guide for Kubernetes, with file pools and a volume without replication.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

substitutions+=(-e 's|--explain NODE|--explain n2|' -e 's|20270101-030000|$backup|')
printf only-for-tests | tee passphrase.txt access-key >secret-key

# The file system is XFS, because growing a mounted ext4 needs CAP_SYS_RESOURCE, which the host may not have.
start_workload() {
  k apply -f - <<X && await pod/app --for=condition=Ready
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local}
provisioner: linstor.csi.linbit.com
allowVolumeExpansion: true
volumeBindingMode: WaitForFirstConsumer
parameters: {layerList: storage, storagePool: data, autoPlace: "1", csi.storage.k8s.io/fstype: xfs}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: local, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  containers: [{name: app, image: "localhost/app:1", args: [/data/starts], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
X
}

controller_has_passphrase() {
  shows linstor-passphrase k get -n "$ns" deploy/linstor-controller -o yaml &&
    k rollout status -n "$ns" deploy/linstor-controller && linstor encryption enter-passphrase -p only-for-tests
}

# find_automatic_backup sets backup to one that contains the volume. Without a backup, the next is due within a minute.
find_automatic_backup() {
  local label=holdfast.storage/database-backup
  k annotate linstorcluster --all holdfast.storage/uninstall=true &&
    until_ok k delete databasechunks -n "$ns" -l $label &&
    k annotate linstorcluster --all holdfast.storage/uninstall- &&
    until_ok shows '^databasechunk' k get databasechunks -n "$ns" -l $label -o name &&
    backup=$(k get databasechunks -n "$ns" -l $label -o go-template="{{index (index .items 0).metadata.labels \"$label\"}}")
}

volume_is_known() {
  shows "$(k get pvc data -o jsonpath='{.spec.volumeName}').*InUse" linstor resource list &&
    await linstorcluster/linstorcluster --for=condition=Available
}

in_safe_mode() { shows 'safe mode' linstor status; }
