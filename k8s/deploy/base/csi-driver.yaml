apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: linstor.csi.linbit.com
spec:
  attachRequired: true
  podInfoOnMount: true
  storageCapacity: true
  seLinuxMount: true
  # Apply fsGroup to ReadWriteMany volumes too. Otherwise non-root pods could not write to them.
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
