package v1

// GatewayTarget is a resource that clients reach by iSCSI, NFS or NVMe/TCP, as version 2 of
// LINSTOR Gateway's API has it. Which fields there are depends on the protocol.
type GatewayTarget struct {
	// IQN, NQN and Name name a target of iSCSI, NVMe/TCP and NFS.
	IQN  string `json:"iqn,omitempty"`
	NQN  string `json:"nqn,omitempty"`
	Name string `json:"name,omitempty"`
	// ServiceIPs are addresses with the length of their prefix. NFS and NVMe/TCP have their first
	// address in ServiceIP, and need ServiceIPs only for several.
	ServiceIPs        []string `json:"service_ips,omitempty"`
	ServiceIP         string   `json:"service_ip,omitempty"`
	AllowedInitiators []string `json:"allowed_initiators,omitzero"`
	AllowedIPs        []string `json:"allowed_ips,omitzero"`
	Username          string   `json:"username,omitempty"`
	// Password is only for requests.
	Password       string          `json:"password,omitempty"`
	Implementation string          `json:"implementation,omitempty"`
	ResourceGroup  string          `json:"resource_group"`
	Volumes        []GatewayVolume `json:"volumes"`
	// GrossSize tells that sizes are those of the storage.
	GrossSize bool `json:"gross_size"`
	// ResourceTimeout is how long to wait for the target, in nanoseconds.
	ResourceTimeout int64          `json:"resource_timeout,omitempty"`
	Status          *GatewayStatus `json:"status,omitempty"`
}

// GatewayVolume is one unit, namespace or export of a target.
type GatewayVolume struct {
	Number              int           `json:"number"`
	SizeKiB             int64         `json:"size_kib"`
	FileSystem          string        `json:"file_system,omitempty"`
	FileSystemRootOwner *GatewayOwner `json:"file_system_root_owner,omitempty"`
	ExportPath          string        `json:"export_path,omitempty"`
}

// GatewayOwner owns the root folder of a new file system.
type GatewayOwner struct {
	User  string `json:"User"`
	Group string `json:"Group"`
}

// GatewayStatus is how a target is.
type GatewayStatus struct {
	// State is OK, Degraded, Bad or Unknown.
	State string `json:"state"`
	// Service is Started or Stopped.
	Service string `json:"service"`
	// Primary is the node that serves the target.
	Primary string               `json:"primary"`
	Nodes   []string             `json:"nodes"`
	Volumes []GatewayVolumeState `json:"volumes"`
	// Problems says by node why it cannot serve the target.
	Problems map[string]string `json:"problems,omitempty"`
}

// GatewayVolumeState is the state of one volume.
type GatewayVolumeState struct {
	Number int    `json:"number"`
	State  string `json:"state"`
}

// GatewayVolumeAnswer is a volume with its state.
type GatewayVolumeAnswer struct {
	Volume GatewayVolume      `json:"volume"`
	Status GatewayVolumeState `json:"status"`
}

// GatewayError is the body of the gateway's errors.
type GatewayError struct {
	// Code is the text of the HTTP status.
	Code    string `json:"code"`
	Message string `json:"message"`
}

// GatewayHealth tells whether a node can serve targets of a kind.
type GatewayHealth struct {
	Node string `json:"node"`
	// Server is iscsi, nvme-of, nfs or nfs-ganesha.
	Server string `json:"server"`
	// Problem is what the node lacks, with the correction; empty for nothing.
	Problem string `json:"problem,omitempty"`
}
