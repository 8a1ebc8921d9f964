package v1

// ResourceDefinitionLayer is one layer that all replicas have, with its settings.
type ResourceDefinitionLayer struct {
	Type LayerType `json:"type,omitempty"`
	Data any       `json:"data,omitempty"`
}

// ResourceDefinition holds the settings that all replicas of a resource share.
type ResourceDefinition struct {
	Name              string                    `json:"name,omitempty"`
	ExternalName      string                    `json:"external_name,omitempty"`
	Props             map[string]string         `json:"props,omitempty"`
	Flags             []string                  `json:"flags,omitempty"`
	LayerData         []ResourceDefinitionLayer `json:"layer_data,omitempty"`
	UUID              string                    `json:"uuid,omitempty"`
	ResourceGroupName string                    `json:"resource_group_name,omitempty"`
	VolumeDefinitions []VolumeDefinition        `json:"volume_definitions,omitempty"`
	// ReplicaCount overrides the place count of the resource group, unless it is 0. It is a read-only Holdfast
	// extension.
	ReplicaCount int32 `json:"replica_count,omitempty"`
}

// ResourceDefinitionCreate is the request to create a resource definition.
type ResourceDefinitionCreate struct {
	DRBDPort           *int32              `json:"drbd_port,omitempty"`
	DRBDSecret         string              `json:"drbd_secret,omitempty"`
	DRBDPeerSlots      *FlexInt            `json:"drbd_peer_slots,omitempty"`
	DRBDTransportType  string              `json:"drbd_transport_type,omitempty"`
	ResourceDefinition *ResourceDefinition `json:"resource_definition"`
}

// ResourceDefinitionModify changes a resource definition.
type ResourceDefinitionModify struct {
	OverrideProps    map[string]string `json:"override_props,omitempty"`
	DeleteProps      []string          `json:"delete_props,omitempty"`
	DeleteNamespaces []string          `json:"delete_namespaces,omitempty"`
	DRBDPort         *int32            `json:"drbd_port,omitempty"`
	DRBDPeerSlots    *FlexInt          `json:"drbd_peer_slots,omitempty"`
	LayerStack       []LayerType       `json:"layer_stack,omitempty"`
	ResourceGroup    string            `json:"resource_group,omitempty"`
	// ReplicaCount sets the number of diskful replicas; 0 selects the place count of the resource group. It is a
	// Holdfast extension.
	ReplicaCount *int32 `json:"replica_count,omitempty"`
}

// ResourceDefinitionCloneRequest is the request to clone a resource.
type ResourceDefinitionCloneRequest struct {
	Name              string            `json:"name,omitempty"`
	ExternalName      string            `json:"external_name,omitempty"`
	UseZfsClone       bool              `json:"use_zfs_clone,omitempty"`
	LayerList         []LayerType       `json:"layer_list,omitempty"`
	VolumePassphrases []string          `json:"volume_passphrases,omitempty"`
	ResourceGroup     string            `json:"resource_group,omitempty"`
	OverrideProps     map[string]string `json:"override_props,omitempty"`
	DeleteProps       []string          `json:"delete_props,omitempty"`
	DeleteNamespaces  []string          `json:"delete_namespaces,omitempty"`
	// VolumeSizes lists the sizes of the clone's volumes in KiB, by ascending volume number. 0 keeps the size.
	VolumeSizes []int64 `json:"volume_sizes,omitempty"`
	// Node restricts the clone to the disk of one node. It is required if the source has unreplicated
	// disks on several nodes. LINSTOR does not have this field.
	Node string `json:"node,omitempty"`
	// TargetNodes lists the nodes that get a diskful replica of the clone. The default is the source's nodes, unless
	// they do not have the clone's storage pool. LINSTOR does not have this field.
	TargetNodes []string `json:"target_nodes,omitempty"`
	// StoragePool is the storage pool of the clone. The default is the source's pool, unless ResourceGroup
	// requires another. LINSTOR does not have this field.
	StoragePool string `json:"storage_pool,omitempty"`
}

// ResourceDefinitionCloneStarted is the response to a clone request. Location is the URL of the clone's
// status.
type ResourceDefinitionCloneStarted struct {
	Location   string       `json:"location"`
	SourceName string       `json:"source_name"`
	CloneName  string       `json:"clone_name"`
	Messages   []*ApiCallRc `json:"messages,omitempty"`
}

// ResourceDefinitionCloneStatus is the status of a clone operation.
type ResourceDefinitionCloneStatus struct {
	// Status is CLONING, COMPLETE (all replicas have their devices) or FAILED.
	Status string `json:"status"`
}

// ResourceDefinitionSyncStatus reports whether all replicas hold the same data.
type ResourceDefinitionSyncStatus struct {
	SyncedOnAll bool `json:"synced_on_all"`
}

// ResourceDefinitionStats counts the resource definitions.
type ResourceDefinitionStats struct {
	Count int64 `json:"count"`
}

// ResourceDefinitionPrepareDeletion names a resource definition and all of its snapshots by UUID, so that nothing
// is deleted that the requester has not seen.
type ResourceDefinitionPrepareDeletion struct {
	UUID          string   `json:"uuid"`
	SnapshotUUIDs []string `json:"snapshot_uuids"`
}
