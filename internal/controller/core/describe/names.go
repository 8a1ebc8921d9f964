// Package describe formats object names and connection states for messages, so that every message
// refers to an object in the same way.
package describe

import (
	"fmt"
	"strings"
)

// NodeName describes a node for use within a sentence.
func NodeName(n string) string { return fmt.Sprintf("node '%s'", n) }

// NodeNames describes one or more nodes for use within a sentence.
func NodeNames(names []string) string {
	if len(names) == 1 {
		return NodeName(names[0])
	}
	return "nodes '" + strings.Join(names, "', '") + "'"
}

// PoolName describes a storage pool for use within a sentence.
func PoolName(node, p string) string { return fmt.Sprintf("storage pool '%s' on node '%s'", p, node) }

// PoolDefinitionName describes a storage pool definition for use within a sentence.
func PoolDefinitionName(p string) string { return fmt.Sprintf("storage pool definition '%s'", p) }

// GroupName describes a resource group for use within a sentence.
func GroupName(g string) string { return fmt.Sprintf("resource group '%s'", g) }

// VolumeGroupName describes a volume group for use within a sentence.
func VolumeGroupName(g string, nr int) string {
	return fmt.Sprintf("volume group with number '%d' of resource group '%s'", nr, g)
}

// DefinitionName describes a resource definition for use within a sentence.
func DefinitionName(d string) string { return fmt.Sprintf("resource definition '%s'", d) }

// VolumeDefinitionName describes a volume definition for use within a sentence.
func VolumeDefinitionName(d string, nr int) string {
	return fmt.Sprintf("volume definition with number '%d' of resource definition '%s'", nr, d)
}

// ResourceName describes a resource on a node for use within a sentence.
func ResourceName(d, node string) string { return fmt.Sprintf("resource '%s' on node '%s'", d, node) }

// InterfaceName describes a network interface for use within a sentence.
func InterfaceName(node, i string) string {
	return fmt.Sprintf("net interface '%s' of node '%s'", i, node)
}

// SnapshotName describes a snapshot, and optionally its nodes, for use within a sentence.
func SnapshotName(definition, name string, nodes ...string) string {
	out := "snapshot '" + name + "' of resource '" + definition + "'"
	if len(nodes) > 0 {
		out += " on nodes '" + strings.Join(nodes, "','") + "'"
	}
	return out
}

// Capitalize returns s with its first letter, which must be ASCII, in upper case.
func Capitalize(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

// List joins names as in a sentence: "a", "a and b", "a, b and c".
func List(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// WithFinalPeriod returns text that ends like a sentence.
func WithFinalPeriod(s string) string {
	if s = strings.TrimSpace(s); s == "" || strings.HasSuffix(s, ".") {
		return s
	}
	return s + "."
}
