package v1

// RecoveryRequest rebuilds the database from the records on the nodes. Its fields resolve conflicts.
type RecoveryRequest struct {
	// Trust lists the nodes whose records are accepted even if no majority of the nodes confirms them.
	Trust []string `json:"trust,omitempty"`
	// SkipNodes lists the nodes whose records are ignored.
	SkipNodes []string `json:"skip_nodes,omitempty"`
	// SkipResources lists the resources that are not recovered. Their volumes become orphans.
	SkipResources []string `json:"skip_resources,omitempty"`
}

// Orphan is a volume in a storage pool that belongs to no replica of the cluster.
type Orphan struct {
	NodeName        string `json:"node_name"`
	StoragePoolName string `json:"storage_pool_name"`
	// ResourceName and VolumeNumber are derived from the name of the device.
	ResourceName string `json:"resource_name"`
	VolumeNumber int32  `json:"volume_number"`
	SizeKiB      int64  `json:"size_kib"`
	// Tagged reports whether the device has an ownership tag, which means that Holdfast has managed it.
	Tagged bool `json:"tagged"`
	InUse  bool `json:"in_use"`
}

// OrphanImport creates a resource from the orphans with its name in a storage pool.
type OrphanImport struct {
	// ResourceGroup is the group of the new resource definition. Empty selects the default group.
	ResourceGroup string `json:"resource_group,omitempty"`
}
