package drbd

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Resource is one DRBD resource as seen from one node.
type Resource struct {
	// Name and Suffix together form the DRBD resource name.
	Name   string
	Suffix string
	// Secret authenticates the nodes of this resource to each other.
	Secret string
	// Handlers, Options, Net and Disk are the resource-level sections.
	Handlers []Option
	Options  []Option
	Net      []Option
	Disk     []Option
	// Local is the name of the node that the file is rendered for. That node is also in Nodes.
	Local string
	// Nodes are all nodes that DRBD should know. Nodes that are inactive or being deleted must be omitted.
	Nodes   []Node
	Volumes []Volume
	// Connections holds the settings of node pairs that differ from the default connection.
	Connections []Connection
	// MaxConnectionPingTimeoutTenths also covers the connections between other nodes; see link.DRBD.
	MaxConnectionPingTimeoutTenths int
	// Proxy holds the DRBD Proxy settings, or nil if there are none.
	Proxy *Proxy
}

// Node is one member of a resource.
type Node struct {
	// Name is the node's name in the cluster. It determines the order of nodes in the file.
	Name string
	// Uname is the host name that the node's kernel reports. DRBD identifies the node by it.
	Uname    string
	NodeID   int
	Diskless bool
	// NonVoting marks a diskless node that has no quorum vote.
	NonVoting bool
	Endpoint  Endpoint
	// VolumeOptions are the disk options of this node by volume number.
	VolumeOptions map[int][]Option
}

// Endpoint is the address on which a node listens.
type Endpoint struct {
	Addr netip.Addr
	Port uint16
	// Outside is the address at which peers reach Addr. It is the zero Addr if there is no address
	// translation.
	Outside netip.Addr
}

// Volume is one volume of a resource.
type Volume struct {
	Number int
	Minor  int
	// BackingPath is the local backing device. It is unused on a diskless node.
	BackingPath string
	// MetaPath is the local external metadata device. It is empty for internal metadata.
	MetaPath string
	// OmitLocalDisk omits the local disk of this volume from the file.
	OmitLocalDisk bool
	// SizeKiB sets the exact size of the DRBD device. If it is 0, DRBD uses the entire backing device.
	SizeKiB int64
}

// Connection holds the settings for a pair of nodes.
type Connection struct {
	// A and B are node names, in any order.
	A, B       string
	Net        []Option
	PeerDevice []Option
	// VolumeOptions are the per-volume peer-device options by volume number.
	VolumeOptions map[int][]Option
	// Paths replace the default path between the endpoints of the two nodes.
	Paths []Path
	// Proxy sends the traffic through DRBD Proxy on both hosts.
	Proxy bool
}

// Path is one network path of a connection, from A to B of the connection.
type Path struct {
	Name string
	A, B Endpoint
}

// Proxy holds the DRBD Proxy settings.
type Proxy struct {
	Options []Option
	// Compression is zstd, zlib, lz4, lzma, or empty for no compression.
	Compression        string
	CompressionOptions []Option
}

// Option is a DRBD option with its effective value.
type Option struct {
	Name  string
	Value string
	// Overrides are the values set on less specific objects that Value takes precedence over.
	Overrides []Override
}

// Override is an overridden value and the object on which it is set, such as "RD (web)".
type Override struct {
	Value string
	From  string
}

// FullName returns the DRBD resource name.
func (r *Resource) FullName() string { return r.Name + r.Suffix }

// localNode returns the local node.
func (r *Resource) localNode() (Node, bool) { return r.node(r.Local) }

func (r *Resource) node(name string) (Node, bool) {
	for i := range r.Nodes {
		if r.Nodes[i].Name == name {
			return r.Nodes[i], true
		}
	}
	return Node{}, false
}

// peers returns all nodes except the local node, sorted by name.
func (r *Resource) peers() []Node {
	var out []Node
	for i := range r.Nodes {
		if r.Nodes[i].Name != r.Local {
			out = append(out, r.Nodes[i])
		}
	}
	slices.SortFunc(out, func(a, b Node) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// linkedPeers returns the peers to which the local node has a configured connection.
func (r *Resource) linkedPeers() []Node {
	me, _ := r.localNode()
	return slices.DeleteFunc(r.peers(), func(n Node) bool {
		return n.Diskless && me.Diskless && !drbd.DisklessPairConnects(!me.NonVoting, !n.NonVoting)
	})
}

// volumes returns the volumes sorted by number.
func (r *Resource) volumes() []Volume {
	return slices.SortedFunc(slices.Values(r.Volumes), func(a, b Volume) int { return cmp.Compare(a.Number, b.Number) })
}

// connection returns the settings for a pair of nodes, with the paths oriented from a to b.
func (r *Resource) connection(a, b string) Connection {
	for _, c := range r.Connections {
		switch {
		case c.A == a && c.B == b:
			return c
		case c.A == b && c.B == a:
			reversed := make([]Path, len(c.Paths))
			for i, p := range c.Paths {
				reversed[i] = Path{Name: p.Name, A: p.B, B: p.A}
			}
			c.A, c.B, c.Paths = a, b, reversed
			return c
		}
	}
	return Connection{A: a, B: b}
}
