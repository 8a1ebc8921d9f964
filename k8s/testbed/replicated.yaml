# Values of the chart linbit-sds: the pools and the class of the guide for Jenkins on EKS.
linstorCluster:
  properties: [{name: MinorNrAutoRange, value: 770000-770009}]
  controller: {replicas: 2}
  csiController: {replicas: 2}
linstorSatelliteConfigurations:
- name: storage-pool
  deletionPolicy: Evacuate
  storagePools:
  - {name: lvm-thin, lvmThinPool: {volumeGroup: drbdpool, thinPool: thinpool}, source: {hostDevices: [/dev/nvme2n1]}}
  - {name: ext-meta-pool, lvmThinPool: {volumeGroup: metapool, thinPool: thinpool}, source: {hostDevices: [/dev/nvme1n1]}}
- name: simulated
  podTemplate:
    spec:
      containers:
      - name: linstor-satellite
        command: [sh, -c, 'exec socat TCP-LISTEN:3366,fork,reuseaddr TCP:10.77.0.1:1336${HOLDFAST_SATELLITE_NODE_NAME#n}']
storageClasses:
- name: linstor-csi-lvm-thin-r3
  parameters:
    allowRemoteVolumeAccess: "false"
    autoPlace: "3"
    storagePool: lvm-thin
    DrbdOptions/Disk/disk-flushes: "no"
    DrbdOptions/Disk/md-flushes: "no"
    DrbdOptions/Net/max-buffers: "10000"
    property.linstor.csi.linbit.com/StorPoolNameDrbdMeta: ext-meta-pool
