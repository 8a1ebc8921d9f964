package prop

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Property is one entry of the property catalog.
type Property struct {
	// Key is the full key. The key of a namespace entry ends with '/' and matches all keys below it.
	Key        string
	Constraint Constraint
	// Default is the value that applies if the property is not set, or a description of that value.
	Default string
	Unit    string
	// Help describes the property to users.
	Help string
	// ReadOnlyReason is not empty if only Holdfast itself sets the property. The text says what the user can do
	// instead.
	ReadOnlyReason string
	// Secret is set if the value must never be shown.
	Secret bool
	// NoEffect is not empty for a property that is stored but has no effect. The text says why, or what to
	// do instead. Setting the property returns this text as a warning.
	NoEffect string
	// RejectReason is not empty if the key is known but cannot be set, so that an unimplemented property does not
	// appear to work. The text says what the user can do instead.
	RejectReason string
	// OnlyAcceptedValue is the one value that is accepted despite Rejected, because it describes the actual
	// behavior.
	OnlyAcceptedValue string
	// ReplacedBy is the current name of a renamed key. Values are stored under that name.
	ReplacedBy string

	// in is the set of classes on which the property can be set.
	in classSet
	// checkSubkey validates the part of a key that follows the namespace. It returns the problem, or "".
	checkSubkey func(rest string) string
}

// Classes returns the classes of objects on which the property can be set.
func (p *Property) Classes() []Class { return p.in.classes() }

// catalog is the index of all property tables. It is immutable once it is built.
type catalog struct {
	byClass map[Class]map[string]*Property
	// byKey finds a key regardless of the object class.
	byKey      map[string]*Property
	namespaces []*Property
}

// loadCatalog returns the catalog, which is built on first use.
var loadCatalog = sync.OnceValue(buildCatalog)

func tables() [][]Property {
	return [][]Property{
		allocationTable(), autoplacerTable(), autoSnapshotTable(), backupTable(),
		backupAssuranceTable(), balanceTable(), bcacheTable(),
		scrubTable(),
		capacityTable(),
		cacheTable(),
		cloneTable(), commandTable(), controllerTable(), drbdAutoTable(), drbdDiskTable(), drbdEvictionTable(),
		drbdHandlerTable(),
		drbdLinkTable(),
		drbdNetTable(), drbdPeerDeviceTable(), drbdProxyTable(), drbdProxyCompressionTable(), drbdProxyLZMATable(),
		drbdResourceTable(), driverTable(), fileSystemTable(), luksTable(),
		networkTable(), nvmeTable(), oversubscriptionTable(), poolTable(), quotaTable(), remoteSpdkTable(),
		systemTable(), throttleTable(),
		writecacheTable(), zfsTable(),
	}
}

func buildCatalog() *catalog {
	c := &catalog{byClass: map[Class]map[string]*Property{}, byKey: map[string]*Property{}}
	for _, class := range Classes() {
		c.byClass[class] = map[string]*Property{}
	}
	for _, table := range tables() {
		for i := range table {
			p := compile(&table[i])
			c.byKey[p.Key] = p
			for _, class := range p.Classes() {
				c.byClass[class][p.Key] = p
			}
		}
	}
	for _, table := range [][]Property{namespaceTable(), systemNamespaceTable()} {
		for i := range table {
			c.namespaces = append(c.namespaces, compile(&table[i]))
		}
	}
	slices.SortFunc(c.namespaces, func(a, b *Property) int { return len(b.Key) - len(a.Key) })
	return c
}

// compile fills in an entry's default constraint and compiles its pattern, which must match the entire value.
func compile(p *Property) *Property {
	if p.Constraint.Kind == "" {
		p.Constraint = word()
	}
	if p.Constraint.Pattern != "" && !p.Constraint.isRangeList {
		p.Constraint.pattern = regexp.MustCompile(`^(?:` + p.Constraint.Pattern + `)$`)
	}
	return p
}

// Find returns the entry for a key of the given class, or else the entry of the namespace that contains the
// key. The key must be normalized.
func Find(class Class, key string) (*Property, bool) {
	c := loadCatalog()
	if p, ok := c.byClass[class][key]; ok {
		return p, true
	}
	for _, p := range c.namespaces {
		if p.in&class.bit() != 0 && strings.HasPrefix(key, p.Key) && len(key) > len(p.Key) {
			return p, true
		}
	}
	return nil, false
}

// IsSecret reports whether the value of a key must be hidden, regardless of the object class.
func IsSecret(key string) bool {
	c := loadCatalog()
	if p, ok := c.byKey[key]; ok {
		return p.Secret
	}
	return slices.ContainsFunc(c.namespaces, func(p *Property) bool {
		return p.Secret && strings.HasPrefix(key, p.Key)
	})
}

// Keys returns the sorted keys that can be set on a class, excluding namespaces.
func Keys(class Class) []string {
	var out []string
	for key, p := range loadCatalog().byClass[class] {
		if p.ReadOnlyReason == "" && (p.RejectReason == "" || p.OnlyAcceptedValue != "") {
			out = append(out, key)
		}
	}
	slices.Sort(out)
	return out
}

// All returns every entry, including namespaces, sorted by key.
func All() []Property {
	var out []Property
	for _, table := range append(tables(), namespaceTable(), systemNamespaceTable()) {
		for i := range table {
			out = append(out, *compile(&table[i]))
		}
	}
	slices.SortStableFunc(out, func(a, b Property) int { return strings.Compare(a.Key, b.Key) })
	return out
}

// List returns the entries of a class sorted by key, excluding namespaces.
func List(class Class) []Property {
	entries := loadCatalog().byClass[class]
	out := make([]Property, 0, len(entries))
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		out = append(out, *entries[key])
	}
	return out
}
