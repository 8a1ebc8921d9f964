package prop

// Property keys for resource group quotas.
const (
	KeyQuotaVolumes = "Quota/Volumes"
	KeyQuotaSize    = "Quota/SizeGiB"
)

// quotaTable returns the quotas of resource groups.
func quotaTable() []Property {
	return []Property{
		{Key: KeyQuotaVolumes, Constraint: between(0, 1<<31), in: group,
			Help: "Maximum number of volumes in the resource group"},
		{
			Key:        KeyQuotaSize,
			Constraint: between(0, 1<<40),
			Unit:       "GiB",
			in:         group,
			Help: "Maximum total size of the volumes in the resource group; each volume counts once, " +
				"regardless of its replicas",
		},
	}
}
