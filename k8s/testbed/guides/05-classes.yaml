# The storage classes of the User's Guide, with the testbed's pool. The pool of the last class is intentionally missing.
# The other classes fail only because these nodes have no DRBD.
# see: get linstorcluster linstorcluster -o jsonpath={.status.conditions} => "message":"\(storage class [a-z0-9-]*: it needs [0-9]* replicas, but only [^\\"]*does not support DRBD[^\\"]*\\n\)\+storage class unusable: [^\\"]*"
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: linstor-on-k8s}
provisioner: linstor.csi.linbit.com
parameters:
  autoPlace: "3"
  storagePool: pool1
  resourceGroup: linstor-on-k8s
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: full-example}
provisioner: linstor.csi.linbit.com
parameters:
  csi.storage.k8s.io/fstype: xfs
  linstor.csi.linbit.com/autoPlace: "2"
  linstor.csi.linbit.com/placementCount: "2"
  linstor.csi.linbit.com/resourceGroup: full-example
  linstor.csi.linbit.com/storagePool: pool1
  linstor.csi.linbit.com/disklessStoragePool: DfltDisklessStorPool
  linstor.csi.linbit.com/layerList: drbd storage
  linstor.csi.linbit.com/placementPolicy: AutoPlaceTopology
  linstor.csi.linbit.com/allowRemoteVolumeAccess: "true"
  linstor.csi.linbit.com/encryption: "true"
  linstor.csi.linbit.com/nodeList: diskful-a diskful-b
  linstor.csi.linbit.com/clientList: diskless-a diskless-b
  linstor.csi.linbit.com/replicasOnSame: zone=a
  linstor.csi.linbit.com/replicasOnDifferent: rack
  linstor.csi.linbit.com/disklessOnRemaining: "false"
  linstor.csi.linbit.com/doNotPlaceWithRegex: tainted.*
  linstor.csi.linbit.com/fsOpts: -E nodiscard
  linstor.csi.linbit.com/mountOpts: noatime
  linstor.csi.linbit.com/postMountXfsOpts: extsize 2m
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: single-zone}
provisioner: linstor.csi.linbit.com
volumeBindingMode: WaitForFirstConsumer
parameters:
  linstor.csi.linbit.com/storagePool: pool1
  linstor.csi.linbit.com/placementCount: "2"
  linstor.csi.linbit.com/allowRemoteVolumeAccess: "true"
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: multi-zone}
provisioner: linstor.csi.linbit.com
volumeBindingMode: WaitForFirstConsumer
parameters:
  linstor.csi.linbit.com/storagePool: pool1
  linstor.csi.linbit.com/placementCount: "2"
  linstor.csi.linbit.com/allowRemoteVolumeAccess: |
    - fromSame:
      - topology.kubernetes.io/zone
  linstor.csi.linbit.com/replicasOnDifferent: topology.kubernetes.io/zone
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: multi-region}
provisioner: linstor.csi.linbit.com
volumeBindingMode: WaitForFirstConsumer
parameters:
  linstor.csi.linbit.com/storagePool: pool1
  linstor.csi.linbit.com/placementCount: "2"
  linstor.csi.linbit.com/allowRemoteVolumeAccess: |
    - fromSame:
      - topology.kubernetes.io/zone
  linstor.csi.linbit.com/replicasOnSame: topology.kubernetes.io/region
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: external-cluster}
provisioner: linstor.csi.linbit.com
parameters:
  linstor.csi.linbit.com/storagePool: pool1
  linstor.csi.linbit.com/placementCount: "1"
  linstor.csi.linbit.com/allowRemoteVolumeAccess: "true"
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: unusable}
provisioner: linstor.csi.linbit.com
parameters:
  storagePool: missing
