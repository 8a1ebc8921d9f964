package prop

// Property keys for resource group quotas.
const (
	KeyQuotaVolumes   = "Quota/Volumes"
	KeyQuotaSnapshots = "Quota/Snapshots"
	KeyQuotaSize      = "Quota/SizeGiB"
	KeyQuotaStorage   = "Quota/StorageGiB"
)

// quotaTable returns the quotas of resource groups.
func quotaTable() []Property {
	return []Property{
		{Key: KeyQuotaVolumes, Constraint: between(0, 1<<31), in: group,
			Help: "Maximum number of volumes in the resource group; a resource definition counts at least once, " +
				"and at least once for each DRBD port of a replica"},
		{Key: KeyQuotaSnapshots, Constraint: between(0, 1<<31), in: group,
			Help: "Maximum number of snapshots in the resource group"},
		{Key: KeyQuotaSize, Constraint: between(0, 1<<40), Unit: "GiB", in: group,
			Help: "Maximum total size of the volumes in the resource group, with their caches and external " +
				"metadata; each volume counts once, regardless of its replicas and snapshots"},
		{Key: KeyQuotaStorage, Constraint: between(0, 1<<40), Unit: "GiB", in: group,
			Help: "Maximum storage that the resource group can occupy on all nodes; every replica and every " +
				"snapshot counts with its full size"},
	}
}
