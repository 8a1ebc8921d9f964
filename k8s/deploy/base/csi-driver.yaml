apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: linstor.csi.linbit.com
spec:
  attachRequired: true
  podInfoOnMount: true
  storageCapacity: true
  seLinuxMount: true
  # Also for ReadWriteMany volumes, which pods without root could otherwise not write to.
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
