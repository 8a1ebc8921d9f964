package model

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Names of the objects that every cluster has.
const (
	DefaultPool         = "DfltStorPool"
	DefaultDisklessPool = "DfltDisklessStorPool"
	DefaultGroup        = "DfltRscGrp"
)

// KeyPool is the property by which replicas, and what they inherit from, name a storage pool.
const KeyPool = "StorPoolName"

// KeyPoolBacking is the property that says what a pool is made of.
const KeyPoolBacking = "StorDriver/StorPoolName"

// KeyPoolIdentity is the property that keeps what a pool was first found on: the mount
// point of its file system or the UUID of its volume group.
const KeyPoolIdentity = "StorDriver/Identity"

// PoolDefinition carries the properties that pools of one name share.
type PoolDefinition struct {
	Name  string
	UUID  string
	Props map[string]string `json:",omitempty"`
}

// Pool is the storage of one node from which volumes are made.
type Pool struct {
	Node            string
	Name            string
	UUID            string
	Kind            v1.ProviderKind
	Props           map[string]string `json:",omitempty"`
	SharedSpace     string            `json:",omitempty"`
	ExternalLocking bool              `json:",omitempty"`
}

// Diskless tells whether the pool has no storage at all.
func (p *Pool) Diskless() bool { return capability.Of(p.Kind).Has(capability.Diskless) }

// Thin tells whether volumes of the pool take space only as they are written.
func (p *Pool) Thin() bool { return capability.Of(p.Kind).Has(capability.Thin) }

// Locked tells whether the pool is a volume group that several nodes use under lvmlockd.
func (p *Pool) Locked() bool {
	return p.SharedSpace != "" && p.ExternalLocking && p.Kind == v1.ProviderKindLvm
}

// EBSTarget finds the replica of a definition on an EBS target node.
func (w *World) EBSTarget(definition string) (*Resource, bool) {
	for r := range w.Resources.Under(definition) {
		if n, ok := w.Nodes.Get(r.Node); ok && n.Type == NodeEBSTarget {
			return r, true
		}
	}
	return nil, false
}
