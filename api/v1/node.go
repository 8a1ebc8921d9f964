package v1

// Node is a host in the cluster, with its capabilities.
type Node struct {
	Name                 string              `json:"name"`
	Type                 string              `json:"type"`
	Flags                []string            `json:"flags,omitempty"`
	Props                map[string]string   `json:"props,omitempty"`
	NetInterfaces        []NetInterface      `json:"net_interfaces,omitempty"`
	ConnectionStatus     string              `json:"connection_status,omitempty"`
	UUID                 string              `json:"uuid,omitempty"`
	StorageProviders     []ProviderKind      `json:"storage_providers,omitempty"`
	ResourceLayers       []LayerType         `json:"resource_layers,omitempty"`
	UnsupportedProviders map[string][]string `json:"unsupported_providers,omitempty"`
	UnsupportedLayers    map[string][]string `json:"unsupported_layers,omitempty"`
	EvictionTimestamp    int64               `json:"eviction_timestamp,omitempty"`
	Platform             string              `json:"platform,omitempty"`
	OsVariant            string              `json:"os_variant,omitempty"`
	// ConnectionReason describes why the node is not ONLINE.
	ConnectionReason string `json:"connection_reason,omitempty"`
	// ConnectionSince is the time of the last change of the connection status, in Unix milliseconds.
	ConnectionSince *int64 `json:"connection_since,omitempty"`
	// Warnings lists problems that do not prevent using the host, such as a DRBD version with a known bug.
	Warnings []string `json:"warnings,omitempty"`
	// Versions holds the versions of the satellite, the DRBD kernel module ("drbd") and drbd-utils.
	Versions map[string]string `json:"versions,omitempty"`
	// Identity is the fingerprint of the host that is bound to this node. No other host is accepted as the
	// node.
	Identity string `json:"identity,omitempty"`
	// Cluster is the fingerprint of the cluster that the satellite belongs to, as shown by
	// 'holdfast-satellite status'.
	Cluster string `json:"cluster,omitempty"`
	// Maintenance is set while the node is in maintenance mode.
	Maintenance bool `json:"maintenance,omitempty"`
	// MaintenanceOwner names the program that manages the maintenance mode. It is empty if a user has entered it.
	MaintenanceOwner string `json:"maintenance_owner,omitempty"`
	// Unauthenticated reports that the satellite does not use TLS, and therefore accepts instructions from
	// any client.
	Unauthenticated bool `json:"unauthenticated,omitempty"`
	// Quarantined reports that the controller has disconnected the satellite because it sent invalid data. The
	// connection status is then OFFLINE.
	Quarantined bool `json:"quarantined,omitempty"`
	// APIUnauthenticated reports that the controller's API requires no authentication, so any client that
	// reaches it controls this node.
	APIUnauthenticated bool `json:"open_api,omitempty"`
}

// NodeAdopt is the request to accept a replaced or reinstalled host as an existing node.
type NodeAdopt struct {
	// Force allows the replacement even if the node has volumes.
	Force bool `json:"force,omitempty"`
}

// NodeCreateEbs is the request to create a node that represents an EBS remote.
type NodeCreateEbs struct {
	Name          string `json:"name"`
	EbsRemoteName string `json:"ebs_remote_name"`
}

// NodeModify changes a node's type or properties.
type NodeModify struct {
	NodeType         string            `json:"node_type,omitempty"`
	OverrideProps    map[string]string `json:"override_props,omitempty"`
	DeleteProps      []string          `json:"delete_props,omitempty"`
	DeleteNamespaces []string          `json:"delete_namespaces,omitempty"`
}

// NodeRestore specifies what happens to the replicas of an evicted node when the node is restored.
type NodeRestore struct {
	DeleteResources bool `json:"delete_resources,omitempty"`
	DeleteSnapshots bool `json:"delete_snapshots,omitempty"`
}

// NodeEvacuate restricts the nodes to which the replicas of an evacuated node are moved.
type NodeEvacuate struct {
	Target      []string `json:"target,omitempty"`
	DoNotTarget []string `json:"do_not_target,omitempty"`
}

// NetInterface is a network address of a node. One interface of each node is used for the satellite
// connection.
type NetInterface struct {
	Name                    string   `json:"name"`
	Address                 string   `json:"address"`
	SatellitePort           *FlexInt `json:"satellite_port,omitempty"`
	SatelliteEncryptionType string   `json:"satellite_encryption_type,omitempty"`
	IsActive                *bool    `json:"is_active,omitempty"`
	UUID                    string   `json:"uuid,omitempty"`
}

// SatelliteConfig is the effective configuration of a satellite.
type SatelliteConfig struct {
	Config               *ControllerConfigConfig `json:"config,omitempty"`
	Debug                *ControllerConfigDebug  `json:"debug,omitempty"`
	Log                  *SatelliteConfigLog     `json:"log,omitempty"`
	StltOverrideNodeName string                  `json:"stlt_override_node_name,omitempty"`
	RemoteSpdk           *bool                   `json:"remote_spdk,omitempty"`
	Ebs                  *bool                   `json:"ebs,omitempty"`
	SpecialSatellite     *bool                   `json:"special_satellite,omitempty"`
	DRBDKeepResPattern   string                  `json:"drbd_keep_res_pattern,omitempty"`
	Net                  *SatelliteConfigNet     `json:"net,omitempty"`
}

// SatelliteConfigLog holds a satellite's logging settings.
type SatelliteConfigLog struct {
	PrintStackTrace *bool    `json:"print_stack_trace,omitempty"`
	Directory       string   `json:"directory,omitempty"`
	Level           LogLevel `json:"level,omitempty"`
	LevelLinstor    LogLevel `json:"level_linstor,omitempty"`
}

// SatelliteConfigNet holds the settings of a satellite's listener.
type SatelliteConfigNet struct {
	BindAddress string `json:"bind_address,omitempty"`
	Port        int32  `json:"port,omitempty"`
	ComType     string `json:"com_type,omitempty"`
}

// NodeQueue lists the transfers that are queued for one node.
type NodeQueue struct {
	NodeName string      `json:"node_name"`
	Queue    []SnapQueue `json:"queue,omitempty"`
}

// NodeStats counts the nodes.
type NodeStats struct {
	Count int64 `json:"count"`
}
