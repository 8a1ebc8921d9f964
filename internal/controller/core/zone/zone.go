// Package zone says which nodes can fail together. A zone is the set of nodes with the same value of a property,
// such as Aux/zone or Aux/rack.
package zone

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// RequiredKeys returns the node properties across whose values a resource's group spreads the disks. The resource is
// expected to survive the loss of any one of these zones.
func RequiredKeys(w *model.World, d *model.Definition) []string {
	if g, ok := w.Groups.Get(d.Group); ok {
		return keysOf(g)
	}
	return nil
}

func keysOf(g *model.Group) []string {
	if len(g.Filter.ReplicasOnDifferent)+len(g.Filter.XReplicasOnDifferentMap) == 0 {
		return nil
	}
	keys := slices.AppendSeq(slices.Clone(g.Filter.ReplicasOnDifferent), maps.Keys(g.Filter.XReplicasOnDifferentMap))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		// "key=value" only forbids a value, and a host name identifies a single node.
		return strings.Contains(key, "=") || strings.HasSuffix(key, "hostname")
	})
}

// customaryKeys returns the properties that commonly name a zone.
func customaryKeys() []string {
	return []string{"Aux/zone", "Aux/topology/topology.kubernetes.io/zone", "Site"}
}

// DefaultKeys returns the property that defines the zones for everything that requires none, if nodes have one.
func DefaultKeys(w *model.World) []string {
	keys := keysInUse(w)
	return keys[:min(1, len(keys))]
}

// keysInUse returns the customary properties and those that a group requires, if a node has them.
func keysInUse(w *model.World) (out []string) {
	keys := customaryKeys()
	for g := range w.Groups.All {
		keys = append(keys, keysOf(g)...)
	}
	for _, key := range keys {
		if !slices.Contains(out, key) && len(valuesOf(w, key)) > 0 {
			out = append(out, key)
		}
	}
	return out
}

func valuesOf(w *model.World, key string) (out []string) {
	for n := range w.Nodes.All {
		if value := n.Props[key]; value != "" {
			out = append(out, value)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// All returns the names of all zones, as PROPERTY=VALUE.
func All(w *model.World) (out []string) {
	for _, key := range keysInUse(w) {
		for _, value := range valuesOf(w, key) {
			out = append(out, key+"="+value)
		}
	}
	return out
}

// Describe names a zone in a sentence.
func Describe(key, value string) string {
	if value == "" {
		return "the nodes that lack " + key
	}
	return "zone " + key + "=" + value
}

// Of returns the zone of a node, or "" if that is unknown. Such a node may be in any zone.
func Of(w *model.World, node, key string) string {
	if n, ok := w.Nodes.Get(node); ok {
		return n.Props[key]
	}
	return ""
}

// Nodes returns the nodes that are in the zone with a name, and those whose zone is unknown. The name is VALUE or
// KEY=VALUE.
func Nodes(w *model.World, name string) (inside, unknown []string) {
	keys := keysInUse(w)
	if key, value, hasKey := strings.Cut(name, "="); hasKey {
		keys, name = []string{key, "Aux/" + key}, value
	}
	for _, key := range keys {
		unknown = nil
		for n := range w.Nodes.All {
			switch n.Props[key] {
			case "":
				unknown = append(unknown, n.Name)
			case name:
				inside = append(inside, n.Name)
			}
		}
		if len(inside) > 0 {
			return inside, unknown
		}
	}
	return nil, nil
}
