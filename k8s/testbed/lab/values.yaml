# Values of the chart linbit-sds: the pools and classes of the guide for Jenkins on EKS, and an encrypted class.
linstorCluster:
  linstorPassphraseSecret: linstor-passphrase
linstorSatelliteConfigurations:
- name: storage-pool
  nodeSelector: {lab: vm}
  storagePools:
  - {name: lvm-thin, lvmThinPool: {volumeGroup: drbdpool, thinPool: thinpool}, source: {hostDevices: [/dev/vdb]}}
  - {name: ext-meta-pool, lvmThinPool: {volumeGroup: metapool, thinPool: thinpool}, source: {hostDevices: [/dev/vdc]}}
storageClasses:
- name: linstor-csi-lvm-thin-r3
  parameters:
    allowRemoteVolumeAccess: "false"
    autoPlace: "3"
    storagePool: lvm-thin
    replicasOnDifferent: topology.kubernetes.io/zone
    DrbdOptions/Disk/disk-flushes: "no"
    DrbdOptions/Disk/md-flushes: "no"
    DrbdOptions/Net/max-buffers: "10000"
    DrbdOptions/auto-quorum: suspend-io
    DrbdOptions/Resource/on-no-data-accessible: suspend-io
    DrbdOptions/Resource/on-suspended-primary-outdated: force-secondary
    DrbdOptions/Net/rr-conflict: retry-connect
    property.linstor.csi.linbit.com/StorPoolNameDrbdMeta: ext-meta-pool
- name: encrypted
  parameters: {autoPlace: "2", storagePool: lvm-thin, encryption: "true"}
- name: zonal
  parameters: {autoPlace: "2", storagePool: lvm-thin, replicasOnDifferent: topology.kubernetes.io/zone}
- name: local-only
  parameters: {autoPlace: "2", storagePool: lvm-thin, allowRemoteVolumeAccess: "false"}
