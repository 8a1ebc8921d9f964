# What the suite may expect of the driver. upstream/lib.sh replaces the placeholder.
StorageClass: {FromExistingClassName: upstream}
SnapshotClass: {FromExistingClassName: upstream}
VolumeAttributesClass: {FromExistingClassName: upstream}
DriverInfo:
  Name: linstor.csi.linbit.com
  SupportedSizeRange: {Min: 320Mi} # the smallest XFS
  SupportedFsType: {ext4: {}, xfs: {}}
  SupportedMountOption: {noatime: {}}
  TopologyKeys: [linbit.com/hostname, kubernetes.io/hostname]
  Capabilities:
    block: true
    capacity: true
    capReadOnlyMany: true
    controllerExpansion: true
    exec: true
    fsGroup: true
    multipods: true
    nodeExpansion: true
    offlineExpansion: true
    onlineExpansion: true
    persistence: true
    pvcDataSource: true
    readWriteOncePod: true
    singleNodeVolume: SINGLE_NODE
    snapshotDataSource: true
    topology: true
