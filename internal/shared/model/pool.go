package model

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Names of the objects that exist in every cluster.
const (
	DefaultPool         = "DfltStorPool"
	DefaultDisklessPool = "DfltDisklessStorPool"
	DefaultGroup        = "DfltRscGrp"
)

// KeyPool is the property that selects the storage pool of a replica. It can be inherited.
const KeyPool = "StorPoolName"

// KeyPoolBacking is the property that names a pool's backing storage, such as its volume group.
const KeyPoolBacking = "StorDriver/StorPoolName"

// KeyPoolIdentity is the property that records the storage on which a pool was first found: the mount point
// of its file system or the UUID of its volume group.
const KeyPoolIdentity = "StorDriver/Identity"

// PoolDefinition holds the properties that are shared by all storage pools with the same name.
type PoolDefinition struct {
	Name  string
	UUID  string
	Props map[string]string `json:",omitempty"`
}

// Pool is a storage pool: the storage on one node from which volumes are allocated.
type Pool struct {
	Node  string
	Name  string
	UUID  string
	Kind  v1.ProviderKind
	Props map[string]string `json:",omitempty"`
	// SharedSpace names storage that the pools of several nodes share; empty for local storage.
	SharedSpace string `json:",omitempty"`
	// ExternalLocking is set if an external lock manager coordinates access to the shared storage.
	ExternalLocking bool `json:",omitempty"`
}

// Diskless reports whether the pool has no storage.
func (p *Pool) Diskless() bool { return capability.Of(p.Kind).Has(capability.Diskless) }

// Thin reports whether the pool is thinly provisioned.
func (p *Pool) Thin() bool { return capability.Of(p.Kind).Has(capability.Thin) }

// UsesLvmlockd reports whether the pool is a volume group that several nodes share under lvmlockd.
func (p *Pool) UsesLvmlockd() bool {
	return p.SharedSpace != "" && p.ExternalLocking && p.Kind == v1.ProviderKindLvm
}

// EBSTarget returns the definition's replica on an EBS target node.
func (w *World) EBSTarget(definition string) (*Resource, bool) {
	for r := range w.Resources.Under(definition) {
		if n, ok := w.Nodes.Get(r.Node); ok && n.Type == NodeEBSTarget {
			return r, true
		}
	}
	return nil, false
}
