package model

import (
	"slices"
	"strings"
)

// touchPeers touches the resources on a node if its interfaces or properties change, because these are part
// of the instructions of all peers.
func (tx *Tx) touchPeers(n *Node) {
	old, ok := tx.Nodes.Get(n.Name)
	if !ok || (slices.Equal(old.Interfaces, n.Interfaces) && equalIgnoringAux(old.Props, n.Props)) {
		return
	}
	for r := range tx.ResourcesOn(n.Name) {
		tx.touchDefinition(r.Definition)
	}
}

// touchPair touches two nodes and the resources that have a replica on both.
func (tx *Tx) touchPair(a, b string) {
	tx.touchNode(a)
	tx.touchNode(b)
	for r := range tx.ResourcesOn(a) {
		if _, ok := tx.Resources.Get(r.Definition, b); ok {
			tx.touchDefinition(r.Definition)
		}
	}
}

// equalIgnoringAux reports whether two property maps are equal apart from Aux/ properties, which do not
// affect replicas.
func equalIgnoringAux(a, b map[string]string) bool {
	differs := func(a, b map[string]string) bool {
		for k, v := range a {
			if other, ok := b[k]; (!ok || other != v) && !strings.HasPrefix(k, "Aux/") {
				return true
			}
		}
		return false
	}
	return !differs(a, b) && !differs(b, a)
}
