package prop

// Quotas of resource groups.
const (
	KeyQuotaVolumes = "Quota/Volumes"
	KeyQuotaSize    = "Quota/SizeGiB"
)

// quotaTable has what the volumes of a resource group may take.
func quotaTable() []Property {
	return []Property{
		{Key: KeyQuotaVolumes, Rule: between(0, 1<<31), in: group,
			Help: "How many volumes the resource group may have"},
		{Key: KeyQuotaSize, Rule: between(0, 1<<40), Unit: "GiB", in: group,
			Help: "How large the volumes of the resource group may be together; copies of their data do not count"},
	}
}
