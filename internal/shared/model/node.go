package model

import (
	"maps"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// NodeType is the role of a node in the cluster.
type NodeType string

// Node types that users can create.
const (
	NodeController NodeType = "CONTROLLER"
	NodeSatellite  NodeType = "SATELLITE"
	NodeCombined   NodeType = "COMBINED"
	NodeAuxiliary  NodeType = "AUXILIARY"
	// Special nodes represent an external storage service.
	NodeRemoteSPDK NodeType = "REMOTE_SPDK"
	NodeEBSTarget  NodeType = "EBS_TARGET"
)

// HasSatellite reports whether nodes of this type run a satellite.
func (t NodeType) HasSatellite() bool {
	return t == NodeSatellite || t == NodeCombined || t.IsSpecial()
}

// IsSpecial reports whether the controller itself runs the satellite for nodes of this type.
func (t NodeType) IsSpecial() bool { return t == NodeRemoteSPDK || t == NodeEBSTarget }

// Node is a host in the cluster.
type Node struct {
	Name       string
	UUID       string
	Type       NodeType
	Props      map[string]string `json:",omitempty"`
	Interfaces []NetInterface    `json:",omitempty"`
	// ActiveInterface is the name of the interface through which the controller connects to the satellite;
	// empty if there is none.
	ActiveInterface string `json:",omitempty"`
	// Identity is the fingerprint of the satellite's key. Once it is set, no other host is accepted as this
	// node. It is empty before the first connection and without TLS.
	Identity string `json:",omitempty"`
	// TrustsOldCA is set from a rotation of the cluster's CA until the satellite presents a new certificate.
	TrustsOldCA bool `json:",omitempty"`
	// Certificate is trusted by all nodes for as long as it is stored here; nil if the node has none.
	Certificate *NodeCertificate `json:",omitempty"`
	// HostReplacedAt is when another host was allowed to take the node's place; nil if that never happened.
	HostReplacedAt *time.Time `json:",omitempty"`
	// RecoveredFrom is the ID of the former cluster whose records on this node have been recovered or skipped.
	RecoveredFrom string `json:",omitempty"`
	// MergedRecords is, in safe mode, the digest of the node's records that have been recovered or skipped.
	MergedRecords string `json:",omitempty"`
	// AwaitsRecovery is set if safe mode has ended without the node's records, which may be newer than the database.
	AwaitsRecovery bool `json:",omitempty"`
	// Evacuating is set while replicas are being moved off the node. The node accepts no new replicas.
	Evacuating bool `json:",omitempty"`
	// Evicted is set if the node was evicted after being offline for too long.
	Evicted bool `json:",omitempty"`
	// Deleting is when deletion was requested; nil if the node is not being deleted.
	Deleting *time.Time `json:",omitempty"`
	// Maintenance is set while the node is expected to go offline.
	Maintenance *Maintenance `json:",omitempty"`
}

// Maintenance is the maintenance mode of a node. The node runs no services, gets no automatically placed replicas,
// and is not evicted.
type Maintenance struct {
	// Operation is the ID of the latest operation that enters or exits the mode.
	Operation string
	// Session identifies the satellite process that was running when the mode was entered.
	Session string `json:",omitempty"`
	// Owner names the program that manages the mode; empty if a user has entered it.
	Owner string `json:",omitempty"`
}

// InMaintenance reports whether a node is in maintenance mode.
func (w *World) InMaintenance(node string) bool {
	n, ok := w.Nodes.Get(node)
	return ok && n.Maintenance != nil
}

// NetInterface is a named IP address of a node.
type NetInterface struct {
	UUID    string
	Name    string
	Address string
	// Port and Encryption (PLAIN or SSL) are set if a satellite listens on the address.
	Port       int    `json:",omitempty"`
	Encryption string `json:",omitempty"`
}

// Interface returns the interface with the given name, ignoring case.
func (n *Node) Interface(name string) (NetInterface, bool) {
	for _, i := range n.Interfaces {
		if strings.EqualFold(i.Name, name) {
			return i, true
		}
	}
	return NetInterface{}, false
}

// SatelliteAddress returns the interface through which the controller connects to the satellite.
func (n *Node) SatelliteAddress() (NetInterface, bool) {
	if n.ActiveInterface == "" {
		return NetInterface{}, false
	}
	return n.Interface(n.ActiveInterface)
}

// NodeConnection holds the properties of a pair of nodes. Key(A) sorts before Key(B).
type NodeConnection struct {
	A, B  string
	Props map[string]string `json:",omitempty"`
}

// ResourceConnection holds the properties of a pair of replicas on nodes A and B. Key(A) sorts before Key(B).
type ResourceConnection struct {
	Definition string
	A, B       string
	Props      map[string]string `json:",omitempty"`
	// Proxy routes the replication traffic through DRBD Proxy.
	Proxy bool `json:",omitempty"`
}

// Addresses returns the addresses of a node, starting with the address of its satellite.
func (n *Node) Addresses() []string {
	var out []string
	satellite, ok := n.SatelliteAddress()
	if ok {
		out = append(out, satellite.Address)
	}
	for _, i := range n.Interfaces {
		if i.Address != satellite.Address {
			out = append(out, i.Address)
		}
	}
	return out
}

// LiveMigration returns the connection between the two nodes that may both be Primary while a virtual machine moves
// between them, or nil.
func (w *World) LiveMigration(definition string) *ResourceConnection {
	for c := range w.ResourceConns.Under(definition) {
		if c.Props[prop.KeyLiveMigration] != "" {
			return c
		}
	}
	return nil
}

// EndLiveMigration ends the live migration from or to a node, and reports whether there was one.
func (tx *Tx) EndLiveMigration(definition, node string) bool {
	m := tx.LiveMigration(definition)
	if m == nil || (Key(m.A) != Key(node) && Key(m.B) != Key(node)) {
		return false
	}
	next := *m
	next.Props = maps.Clone(m.Props)
	delete(next.Props, prop.KeyLiveMigration)
	tx.PutResourceConn(&next)
	return true
}
