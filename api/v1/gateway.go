package v1

import (
	"net/netip"
	"slices"
)

// GatewayTarget is a resource that is exported over iSCSI, NFS or NVMe/TCP, in the format of version 2 of the
// LINSTOR Gateway API. The protocol determines which fields are used.
type GatewayTarget struct {
	// IQN, NQN and Name identify an iSCSI, NVMe/TCP and NFS target, respectively.
	IQN  string `json:"iqn,omitempty"`
	NQN  string `json:"nqn,omitempty"`
	Name string `json:"name,omitempty"`
	// ServiceIPs lists addresses in CIDR notation. NFS and NVMe/TCP targets have their first address in
	// ServiceIP, and need ServiceIPs only if they have several addresses.
	ServiceIPs []string `json:"service_ips,omitempty"`
	ServiceIP  string   `json:"service_ip,omitempty"`
	// AllowedInitiators lists iSCSI initiator names or NVMe host NQNs. If it is empty, every host is admitted.
	AllowedInitiators []string `json:"allowed_initiators,omitzero"`
	// AllowedIPs lists the networks of NFS or NVMe/TCP clients in CIDR notation. If it is empty, all are admitted.
	AllowedIPs []string `json:"allowed_ips,omitzero"`
	Username   string   `json:"username,omitempty"`
	// Password is used only in requests.
	Password       string          `json:"password,omitempty"`
	Implementation string          `json:"implementation,omitempty"`
	ResourceGroup  string          `json:"resource_group"`
	Volumes        []GatewayVolume `json:"volumes"`
	// GrossSize means that the sizes refer to the backing storage.
	GrossSize bool `json:"gross_size"`
	// ResourceTimeout is how long to wait for the target, in nanoseconds.
	ResourceTimeout int64          `json:"resource_timeout,omitempty"`
	Status          *GatewayStatus `json:"status,omitempty"`
}

// IsOpen reports whether the target admits every host of an IP version without credentials.
func (t GatewayTarget) IsOpen() bool {
	return len(t.AllowedInitiators) == 0 && t.TrustsNames()
}

// TrustsNames reports whether a client needs neither credentials nor a certain address. Any host can claim an
// initiator's name.
func (t GatewayTarget) TrustsNames() bool {
	var networks []netip.Prefix
	for _, text := range t.AllowedIPs {
		if p, err := netip.ParsePrefix(text); err == nil {
			networks = append(networks, p.Masked())
		}
	}
	return t.Username == "" && (len(t.AllowedIPs) == 0 || coverAnIPVersion(networks))
}

// coverAnIPVersion reports whether the networks together contain all IPv4 or all IPv6 addresses. It replaces the two
// halves of a network with that network, starting with the smallest.
func coverAnIPVersion(networks []netip.Prefix) bool {
	const maxBits = 128
	for bits := maxBits; bits > 0; bits-- {
		halves := map[netip.Prefix]netip.Prefix{}
		for _, p := range networks {
			if p.Bits() != bits {
				continue
			}
			whole := netip.PrefixFrom(p.Addr(), bits-1).Masked()
			if other, ok := halves[whole]; ok && other != p {
				networks = append(networks, whole)
			}
			halves[whole] = p
		}
	}
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Bits() == 0 })
}

// WidenedClients describes each entry of AllowedIPs that looks like one host but admits its whole network, such as
// 10.0.0.5/24. The API accepts such entries, as LINSTOR Gateway does.
func (t GatewayTarget) WidenedClients() (out []string) {
	for _, text := range t.AllowedIPs {
		if p, err := netip.ParsePrefix(text); err == nil && p != p.Masked() {
			out = append(out, text+" admits the whole network "+p.Masked().String()+". For one host, write "+
				netip.PrefixFrom(p.Addr(), p.Addr().BitLen()).String()+".")
		}
	}
	return out
}

// GatewayVolume is a logical unit, namespace or export of a target.
type GatewayVolume struct {
	Number              int           `json:"number"`
	SizeKiB             int64         `json:"size_kib"`
	FileSystem          string        `json:"file_system,omitempty"`
	FileSystemRootOwner *GatewayOwner `json:"file_system_root_owner,omitempty"`
	ExportPath          string        `json:"export_path,omitempty"`
}

// GatewayOwner is the owner of the root directory of a new file system.
type GatewayOwner struct {
	User  string `json:"User"`
	Group string `json:"Group"`
}

// GatewayStatus is the status of a target.
type GatewayStatus struct {
	// State is OK, Degraded, Bad or Unknown.
	State string `json:"state"`
	// Service is Started or Stopped.
	Service string `json:"service"`
	// Primary is the node that serves the target.
	Primary string               `json:"primary"`
	Nodes   []string             `json:"nodes"`
	Volumes []GatewayVolumeState `json:"volumes"`
	// Problems holds, by node, the reason why the node cannot serve the target.
	Problems map[string]string `json:"problems,omitempty"`
}

// GatewayVolumeState is the state of one volume.
type GatewayVolumeState struct {
	Number int    `json:"number"`
	State  string `json:"state"`
}

// GatewayVolumeResponse is a volume with its state.
type GatewayVolumeResponse struct {
	Volume GatewayVolume      `json:"volume"`
	Status GatewayVolumeState `json:"status"`
}

// GatewayError is the body of an error response of the gateway API.
type GatewayError struct {
	// Code is the text of the HTTP status.
	Code    string `json:"code"`
	Message string `json:"message"`
}

// GatewayHealth reports whether a node can serve one kind of target.
type GatewayHealth struct {
	Node string `json:"node"`
	// Server is iscsi, nvme-of, nfs or nfs-ganesha.
	Server string `json:"server"`
	// Problem describes what is missing on the node, and the correction. It is empty if nothing is missing.
	Problem string `json:"problem,omitempty"`
}
