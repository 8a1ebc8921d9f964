package v1

// TrashEntry is a deleted resource that can be restored. It is a Holdfast extension.
type TrashEntry struct {
	ID            string `json:"id"`
	ResourceName  string `json:"resource_name"`
	ResourceGroup string `json:"resource_group"`
	// ResourceUUID is the UUID of the deleted resource definition.
	ResourceUUID string `json:"resource_uuid"`
	// Claim is the Kubernetes claim of the resource, as NAMESPACE/NAME.
	Claim string `json:"claim,omitempty"`
	// AuxProps holds the properties of the resource definition that start with "Aux/".
	AuxProps map[string]string `json:"aux_props,omitempty"`
	// Deleted and Expires are Unix times in milliseconds. An entry is purged earlier if its space is needed.
	Deleted int64 `json:"deleted"`
	Expires int64 `json:"expires"`
	// SizeKiB is the total size of the volumes, and UsedKiB is the space that all replicas occupy.
	SizeKiB int64 `json:"size_kib"`
	UsedKiB int64 `json:"used_kib"`
	// Nodes lists the nodes that have kept their replica, and PendingNodes those that have not confirmed it yet.
	Nodes        []string `json:"nodes,omitempty"`
	PendingNodes []string `json:"pending_nodes,omitempty"`
}

// TrashRestore is the body of the request that restores a TrashEntry. Empty fields select the former values.
type TrashRestore struct {
	ResourceName  string `json:"resource_name,omitempty"`
	ResourceGroup string `json:"resource_group,omitempty"`
}
