package capability

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Pool is a kind of storage pool.
type Pool struct {
	Kind v1.ProviderKind
	// Word names the kind on the command line.
	Word string
	// Column is the heading under which 'node info' shows the kind; empty for none.
	Column string
	// Backing says what property StorDriver/StorPoolName has.
	Backing Backing
	// Families are kinds that lay data out alike: all replicas of a resource have a family in
	// common. A diskless pool goes with all.
	Families []string
	Traits   Traits
	// Stack is the only layer stack of a kind whose volumes are no block devices of their node; nil for
	// all other kinds. Its provider does the work of these layers.
	Stack []v1.LayerType
	// NodeType is the type of the special nodes that alone have such pools; empty for ordinary satellites.
	NodeType string
	families Families
}

// Traits are what a kind can do.
type Traits uint16

// Traits of kinds.
const (
	// Driven: satellites can have such pools. Other kinds are known by name only.
	Driven Traits = 1 << iota
	// Diskless pools have no storage.
	Diskless
	// Thin volumes take space only as they are written.
	Thin
	// ZeroFilled volumes read as zeroes when they are new, so that replicas need no first sync.
	ZeroFilled
	Snapshots
	// Ships: the content of snapshots can be sent to other clusters and to backups.
	Ships
	// HeldBySnapshots: a volume cannot be removed while it has snapshots.
	HeldBySnapshots
	// Discards: a volume gives space back in whole units when DRBD discards them.
	Discards
	// OnDevices: the pool can be made of unused devices.
	OnDevices
	// Mixes: a replica may lie beside those of other kinds that mix, if the user consents and
	// DRBD on all nodes copes with sizes that are rounded differently.
	Mixes
)

// Has tells whether a kind has all of some traits.
func (p Pool) Has(t Traits) bool { return p.Traits&t == t }

// Of is the row of a kind; that of an unknown kind is empty, without any trait.
func Of(k v1.ProviderKind) Pool { return *row(k) }

func row(k v1.ProviderKind) *Pool {
	for i := range pools {
		if pools[i].Kind == k {
			return &pools[i]
		}
	}
	return &Pool{}
}

// Named is the row of the kind that has a word on the command line.
func Named(word string) Pool {
	i := slices.IndexFunc(pools, func(p Pool) bool { return p.Word == word })
	if i < 0 {
		return Pool{}
	}
	return pools[i]
}

// Pools are the rows of all kinds that have some traits.
func Pools(t Traits) []Pool {
	return slices.DeleteFunc(slices.Clone(pools), func(p Pool) bool { return !p.Has(t) })
}

// Names lists the kinds that have some traits for a sentence: LVM, ZFS or FILE.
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

// Families is a set of families.
type Families uint32

// mixed is the family of all kinds that mix.
const mixed Families = 1 << 31

// FamiliesOf are the families of a kind; mixes tells whether it may lie beside others that mix.
func FamiliesOf(k v1.ProviderKind, mixes bool) Families {
	p := row(k)
	if mixes && p.Has(Mixes) {
		return p.families | mixed
	}
	return p.families
}

// AllFamilies are those of a replica without storage: it goes with all others.
func AllFamilies() Families { return FamiliesOf(v1.ProviderKindDiskless, false) }

// index gives each family of the catalogue a place in the sets.
func index(rows []Pool) []Pool {
	var known []string
	for i := range rows {
		for _, f := range rows[i].Families {
			at := slices.Index(known, f)
			if at < 0 {
				at, known = len(known), append(known, f)
			}
			rows[i].families |= 1 << at
		}
	}
	for i := range rows {
		if rows[i].Has(Diskless) {
			rows[i].families = 1<<len(known) - 1 | mixed
		}
	}
	return rows
}
