package capability

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Pool describes a kind of storage pool.
type Pool struct {
	Kind v1.ProviderKind
	// CLIName is the name of the kind on the command line.
	CLIName string
	// Column is the heading of the kind's column in 'node info'; empty if it has no column.
	Column string
	// Backing describes the value of the property StorDriver/StorPoolName.
	Backing Backing
	// Families names groups of kinds with the same data layout. All replicas of a resource must have a family
	// in common. A diskless pool is compatible with every family.
	Families []string
	Traits   Traits
	// Stack is the fixed layer stack of a kind whose volumes are not block devices on their node; nil for all
	// other kinds. The provider of such a kind implements these layers itself.
	Stack []v1.LayerType
	// NodeType is the type of special node that is required for such pools; empty for ordinary satellites.
	NodeType string
	families Families
}

// Traits is a bit set of the capabilities of a pool kind.
type Traits uint16

// Traits of pool kinds.
const (
	// Implemented means that satellites support the kind. Other kinds are known only by name.
	Implemented Traits = 1 << iota
	// Diskless means that the pool has no storage.
	Diskless
	// Thin means that volumes use space only as they are written.
	Thin
	// ZeroFilled means that new volumes read as zeros, so replicas need no initial sync.
	ZeroFilled
	// Snapshots means that the kind supports snapshots.
	Snapshots
	// TemporarySnapshots means that the kind has snapshots only as the source of a clone, because they slow
	// down their volume and can overflow.
	TemporarySnapshots
	// Shippable means that snapshots can be sent to other clusters and to backup remotes.
	Shippable
	// Renamable means that volumes can be renamed, which the trash requires.
	Renamable
	// SnapshotsBlockDeletion means that a volume cannot be removed while it has snapshots.
	SnapshotsBlockDeletion
	// Discards means that a volume releases entire allocation units when DRBD discards them.
	Discards
	// CreatableOnDevices means that the pool can be created on unused block devices.
	CreatableOnDevices
	// Mixable means that a resource may combine this kind with other mixable kinds, if the user allows it and
	// DRBD on all nodes supports differently rounded sizes.
	Mixable
)

// Has reports whether the kind has all traits in t.
func (p Pool) Has(t Traits) bool { return p.Traits&t == t }

// Of returns the entry of a kind. The entry of an unknown kind is the zero Pool, which has no traits.
func Of(k v1.ProviderKind) Pool { return *lookup(k) }

func lookup(k v1.ProviderKind) *Pool {
	for i := range pools {
		if pools[i].Kind == k {
			return &pools[i]
		}
	}
	return &Pool{}
}

// ByCLIName returns the entry of the kind with the given command-line name.
func ByCLIName(cliName string) Pool {
	i := slices.IndexFunc(pools, func(p Pool) bool { return p.CLIName == cliName })
	if i < 0 {
		return Pool{}
	}
	return pools[i]
}

// Pools returns the entries of the kinds that have all traits in t.
func Pools(t Traits) []Pool {
	return slices.DeleteFunc(slices.Clone(pools), func(p Pool) bool { return !p.Has(t) })
}

// Names returns the kinds that have all traits in t, formatted like "LVM, ZFS or FILE".
func Names(t Traits) string {
	var out []string
	for _, p := range Pools(t) {
		out = append(out, string(p.Kind))
	}
	if len(out) < 2 {
		return strings.Join(out, "")
	}
	return strings.Join(out[:len(out)-1], ", ") + " or " + out[len(out)-1]
}

// Families is a bit set of families; see Pool.Families.
type Families uint32

// mixableFamily is the family of all mixable kinds.
const mixableFamily Families = 1 << 31

// FamiliesOf returns the families of a kind. If allowMixing is set, all mixable kinds share an additional
// family.
func FamiliesOf(k v1.ProviderKind, allowMixing bool) Families {
	p := lookup(k)
	if allowMixing && p.Has(Mixable) {
		return p.families | mixableFamily
	}
	return p.families
}

// AllFamilies returns the families of a diskless replica, which is compatible with every other replica.
func AllFamilies() Families { return FamiliesOf(v1.ProviderKindDiskless, false) }

// assignFamilyBits assigns a bit to each family in the catalog and computes the family set of each kind.
func assignFamilyBits(entries []Pool) []Pool {
	var known []string
	for i := range entries {
		for _, f := range entries[i].Families {
			bit := slices.Index(known, f)
			if bit < 0 {
				bit, known = len(known), append(known, f)
			}
			entries[i].families |= 1 << bit
		}
	}
	for i := range entries {
		if entries[i].Has(Diskless) {
			entries[i].families = 1<<len(known) - 1 | mixableFamily
		}
	}
	return entries
}
