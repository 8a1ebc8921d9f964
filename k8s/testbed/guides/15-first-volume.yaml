# The first volume of the User's Guide, without DRBD, and its pods. The second pod is placed by linstor-scheduler.
# see: logs fedora => Z fedora
# see: logs busybox => Z busybox
# see: get events --field-selector involvedObject.name=busybox,reason=Scheduled -o yaml => reportingComponent: linstor-scheduler
# see: exec -n linbit-sds deploy/linstor-controller -- linstor resource-group list => linstor-basic-storage-class
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: linstor-basic-storage-class}
provisioner: linstor.csi.linbit.com
volumeBindingMode: WaitForFirstConsumer
parameters:
  storagePool: pool1
  layerList: storage
  resourceGroup: linstor-basic-storage-class
  csi.storage.k8s.io/fstype: xfs
  postMountXfsOpts: extsize 2m
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: my-first-linstor-volume}
spec:
  storageClassName: linstor-basic-storage-class
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 500Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: fedora}
spec:
  containers: [{name: app, image: "localhost/app:1", args: [/data/log], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: my-first-linstor-volume}}]
---
apiVersion: v1
kind: Pod
metadata: {name: busybox}
spec:
  schedulerName: linstor-scheduler
  containers: [{name: app, image: "localhost/app:1", args: [/data/log], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: my-first-linstor-volume}}]
