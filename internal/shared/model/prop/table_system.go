package prop

// Corrections for attempts to set read-only keys.
const (
	omitIt      = "Omit it; it is updated automatically."
	useShip     = "Use 'backup ship', or a schedule."
	useSchedule = "Use 'schedule enable' or 'schedule disable'."
)

// systemTable returns the properties that only Holdfast itself sets.
func systemTable() []Property {
	return []Property{
		{Key: "NodeUname", in: node, ReadOnly: omitIt, Help: "Host name that the satellite reports"},
		{
			Key:      "CurStltConnName",
			in:       node,
			ReadOnly: "Use 'node interface modify --active'.",
			Help:     "Network interface through which the controller connects to the satellite",
		},
		{Key: "Cluster/LocalID", in: ctrl, ReadOnly: omitIt, Help: "ID of the cluster"},
		{
			Key:      "DrbdOptions/auto-verify-alg",
			in:       def,
			ReadOnly: "Set 'DrbdOptions/Net/verify-alg'.",
			Help:     "Verify algorithm that all nodes support",
		},
		{Key: "DrbdOptions/auto-verify-algo-allowed-list", in: ctrl, Help: "Candidates for the verify algorithm",
			ReadOnly: "Set 'DrbdOptions/auto-verify-algo-allowed-user-list'."},
		{
			Key:      "DrbdOptions/ForceInitialSyncPermanent",
			in:       def,
			ReadOnly: "Set 'DrbdOptions/ForceInitialSync' before the resource is created.",
			Help:     "The resource was created with a full initial sync",
		},
		{Key: "DiskfulBy", in: res, ReadOnly: omitIt, Help: "What made the replica diskful"},
		{
			Key:      "MigrateFrom",
			in:       res,
			ReadOnly: "Use 'resource toggle-disk --migrate-from'.",
			Help:     "Node whose replica is deleted once this replica is synchronized",
		},
		{
			Key:      "RollbackTarget",
			in:       rscDef | res,
			ReadOnly: omitIt,
			Help:     "Target snapshot of the rollback in progress",
		},
		{
			Key:      "RestoreFromResource",
			in:       volume | vol,
			ReadOnly: omitIt,
			Help:     "Resource from whose snapshot the volume is restored",
		},
		{
			Key:      "RestoreFromSnapshot",
			in:       volume | vol,
			ReadOnly: omitIt,
			Help:     "Snapshot from which the volume is restored",
		},
		{Key: "SequenceNumber", in: snap, ReadOnly: omitIt, Help: "Position of the snapshot in creation order"},
	}
}

// systemNamespaceTable returns the namespaces that only Holdfast itself writes to.
func systemNamespaceTable() []Property {
	return []Property{
		{Key: "Internal/", in: objects, ReadOnly: omitIt, Help: "Internal state"},
		{
			Key:      "StorDriver/internal/",
			in:       objects,
			ReadOnly: omitIt,
			Help:     "Storage information detected by satellites",
		},
		{Key: "Satellite/", in: objects, ReadOnly: omitIt, Help: "Information reported by satellites"},
		{Key: "Cluster/Remote/", in: ctrl, ReadOnly: omitIt, Help: "IDs of other clusters"},
		{Key: "Schedule/", in: ctrl | def, ReadOnly: useSchedule, Help: "Backup schedules of the object"},
		{Key: "BackupShipping/Source/", in: objects, ReadOnly: useShip, Help: "Shipping state on the sending side"},
		{Key: "BackupShipping/Target/", in: objects, ReadOnly: useShip, Help: "Shipping state on the receiving side"},
		{Key: "SED/", in: node | pool, ReadOnly: omitIt, Secret: true, Help: "Passwords of self-encrypting drives"},
	}
}
