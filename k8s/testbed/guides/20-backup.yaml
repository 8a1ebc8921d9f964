# The claim that the Jenkins chart creates, and a class for snapshots in S3 whose secret is in another namespace.
# see: auth can-i get secret/linstor-csi-s3-access -n storage --as system:serviceaccount:linbit-sds:linstor-csi-controller => yes
# see: auth can-i get secret/other -n storage --as system:serviceaccount:linbit-sds:linstor-csi-controller => ^no
# see: logs -n jenkins jenkins-0 => Z jenkins-0
apiVersion: v1
kind: Namespace
metadata: {name: jenkins}
---
apiVersion: v1
kind: Namespace
metadata: {name: storage}
---
apiVersion: v1
kind: Secret
metadata: {name: linstor-csi-s3-access, namespace: storage}
type: linstor.csi.linbit.com/s3-credentials.v1
immutable: true
stringData: {access-key: admin, secret-key: bed-of-tests}
---
kind: VolumeSnapshotClass
apiVersion: snapshot.storage.k8s.io/v1
metadata: {name: linstor-csi-snapshot-class-s3}
driver: linstor.csi.linbit.com
deletionPolicy: Delete
parameters:
  snap.linstor.csi.linbit.com/type: S3
  snap.linstor.csi.linbit.com/remote-name: s3-us-west-2
  snap.linstor.csi.linbit.com/allow-incremental: "false"
  snap.linstor.csi.linbit.com/s3-bucket: backups
  snap.linstor.csi.linbit.com/s3-endpoint: http://10.77.0.1:7070
  snap.linstor.csi.linbit.com/s3-signing-region: us-west-2
  snap.linstor.csi.linbit.com/s3-use-path-style: "true"
  csi.storage.k8s.io/snapshotter-secret-name: linstor-csi-s3-access
  csi.storage.k8s.io/snapshotter-secret-namespace: storage
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: jenkins, namespace: jenkins}
spec:
  storageClassName: local
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 300Mi}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: jenkins, namespace: jenkins}
spec:
  selector: {matchLabels: {app: jenkins}}
  template:
    metadata: {labels: {app: jenkins, linstor.csi.linbit.com/on-storage-lost: remove}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: jenkins, image: "localhost/app:1", args: [/data/log], volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: jenkins}}]
