# Restores the snapshot from S3 after it was deleted from the cluster.
# do: exec -n linbit-sds deploy/linstor-controller -- linstor snapshot delete VOLUME_NAME BACKUP_NAME
# see: logs -n jenkins jenkins-restored => jenkins-0
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotContent
metadata:
  name: restored-snapshot
  namespace: jenkins
spec:
  deletionPolicy: Delete
  driver: linstor.csi.linbit.com
  source: {snapshotHandle: BACKUP_NAME}
  volumeSnapshotClassName: linstor-csi-snapshot-class-s3
  volumeSnapshotRef: {apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, name: restored-snapshot, namespace: jenkins}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: restored-snapshot, namespace: jenkins}
spec:
  source: {volumeSnapshotContentName: restored-snapshot}
  volumeSnapshotClassName: linstor-csi-snapshot-class-s3
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: jenkins-restored, namespace: jenkins}
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  dataSource: {name: restored-snapshot, kind: VolumeSnapshot, apiGroup: snapshot.storage.k8s.io}
  resources: {requests: {storage: 400M}}
---
apiVersion: v1
kind: Pod
metadata: {name: jenkins-restored, namespace: jenkins}
spec:
  containers: [{name: app, image: "localhost/app:1", args: [/data/log], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: jenkins-restored}}]
