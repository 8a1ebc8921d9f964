package prop

// Corrections for attempts to set read-only keys.
const (
	fixOmitKey       = "Omit it; it is updated automatically."
	fixUseBackupShip = "Use 'backup ship', or a schedule."
	fixUseSchedule   = "Use 'schedule enable' or 'schedule disable'."
)

// systemTable returns the properties that only Holdfast itself sets.
func systemTable() []Property {
	return []Property{
		{Key: "NodeUname", in: node, ReadOnlyReason: fixOmitKey, Help: "Host name that the satellite reports"},
		{
			Key:            "CurStltConnName",
			in:             node,
			ReadOnlyReason: "Use 'node interface modify --active'.",
			Help:           "Network interface through which the controller connects to the satellite",
		},
		{Key: "Cluster/LocalID", in: ctrl, ReadOnlyReason: fixOmitKey, Help: "ID of the cluster"},
		{Key: KeyClusterName, in: ctrl, Help: "Name of the cluster in notifications",
			Constraint: pattern(`^[\w.-]{1,63}$`, "up to 63 letters, digits and _ . -")},
		{
			Key:            "DrbdOptions/auto-verify-alg",
			in:             rscDefOrGroup,
			ReadOnlyReason: "Set 'DrbdOptions/Net/verify-alg'.",
			Help:           "Verify algorithm that all nodes support",
		},
		{Key: "DrbdOptions/auto-verify-algo-allowed-list", in: ctrl, Help: "Candidates for the verify algorithm",
			ReadOnlyReason: "Set 'DrbdOptions/auto-verify-algo-allowed-user-list'."},
		{
			Key:            "DrbdOptions/ForceInitialSyncPermanent",
			in:             rscDefOrGroup,
			ReadOnlyReason: "Set 'DrbdOptions/ForceInitialSync' before the resource is created.",
			Help:           "The resource was created with a full initial sync",
		},
		{Key: "BitmapBlockSize", in: res | replicaVol, Help: "DRBD bitmap block size in KiB that LINSTOR recorded",
			ReadOnlyReason: "Set 'BitmapBlockSizeNewResource' before the resource is created."},
		{Key: "NvmeTargetNodeName", in: res, ReadOnlyReason: fixOmitKey,
			Help: "Target node that LINSTOR recorded for an NVMe initiator"},
		{Key: "DiskfulBy", in: res, ReadOnlyReason: fixOmitKey, Help: "What made the replica diskful"},
		{
			Key:            "MigrateFrom",
			in:             res,
			ReadOnlyReason: "Use 'resource toggle-disk --migrate-from'.",
			Help:           "Node whose replica is deleted once this replica is synchronized",
		},
		{
			Key:            "RollbackTarget",
			in:             rscDef | res,
			ReadOnlyReason: fixOmitKey,
			Help:           "Target snapshot of the rollback in progress",
		},
		{
			Key:            "RestoreFromResource",
			in:             volDefOrGroup | replicaVol,
			ReadOnlyReason: fixOmitKey,
			Help:           "Resource from whose snapshot the volume is restored",
		},
		{
			Key:            "RestoreFromSnapshot",
			in:             volDefOrGroup | replicaVol,
			ReadOnlyReason: fixOmitKey,
			Help:           "Snapshot from which the volume is restored",
		},
		{
			Key:            "SequenceNumber",
			in:             snap,
			ReadOnlyReason: fixOmitKey,
			Help:           "Position of the snapshot in creation order",
		},
	}
}

// systemNamespaceTable returns the namespaces that only Holdfast itself writes to.
func systemNamespaceTable() []Property {
	return []Property{
		{Key: "Internal/", in: objects, ReadOnlyReason: fixOmitKey, Help: "Internal state"},
		{
			Key:            "StorDriver/internal/",
			in:             objects,
			ReadOnlyReason: fixOmitKey,
			Help:           "Storage information detected by satellites",
		},
		{Key: "Satellite/", in: objects, ReadOnlyReason: fixOmitKey, Help: "Information reported by satellites"},
		{Key: "Cluster/Remote/", in: ctrl, ReadOnlyReason: fixOmitKey, Help: "IDs of other clusters"},
		{
			Key:            "Schedule/",
			in:             ctrl | rscDefOrGroup,
			ReadOnlyReason: fixUseSchedule,
			Help:           "Backup schedules of the object",
		},
		{Key: "BackupShipping/Source/", in: objects, ReadOnlyReason: fixUseBackupShip,
			Help: "Shipping state on the sending side"},
		{Key: "BackupShipping/Target/", in: objects, ReadOnlyReason: fixUseBackupShip,
			Help: "Shipping state on the receiving side"},
		{
			Key:            "SED/",
			in:             node | pool,
			ReadOnlyReason: fixOmitKey,
			Secret:         true,
			Help:           "Passwords of self-encrypting drives",
		},
	}
}

// KeyClusterName is the property that names the cluster for people.
const KeyClusterName = "Holdfast/ClusterName"
