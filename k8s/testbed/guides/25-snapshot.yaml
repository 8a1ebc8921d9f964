# A snapshot of Jenkins' claim in S3.
# see: get -n jenkins volumesnapshot jenkins-dr-snapshot-0 -o jsonpath={.status.readyToUse} => true
# see: exec -n linbit-sds deploy/linstor-controller -- linstor backup list s3-us-west-2 => snapshot-
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: jenkins-dr-snapshot-0, namespace: jenkins}
spec:
  volumeSnapshotClassName: linstor-csi-snapshot-class-s3
  source: {persistentVolumeClaimName: jenkins}
