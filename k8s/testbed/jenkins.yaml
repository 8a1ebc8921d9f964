apiVersion: apps/v1
kind: StatefulSet
metadata: {name: jenkins}
spec:
  selector: {matchLabels: {app: jenkins}}
  template:
    metadata: {labels: {app: jenkins}}
    spec:
      containers: [{name: app, image: "localhost/app:1", args: [/data/log], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: linstor-csi-lvm-thin-r3, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata: {name: buffers}
driverName: linstor.csi.linbit.com
parameters: {DrbdOptions/Net/max-buffers: "12345"}
