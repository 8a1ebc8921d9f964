package rules

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// touchedDefinitions returns the definitions that the transaction has touched.
func touchedDefinitions(tx *model.Tx) []*model.Definition {
	var out []*model.Definition
	for key := range tx.AffectedDefinitions() {
		if d, ok := tx.Definitions.Get(key); ok {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, byName)
	return out
}

// touchedLiveDefinitions returns the touched definitions that are live, that is, not being deleted.
func touchedLiveDefinitions(tx *model.Tx) []*model.Definition {
	return slices.DeleteFunc(touchedDefinitions(tx), func(d *model.Definition) bool { return d.Deleting != nil })
}

// touchedOrOnChangedNode returns the touched definitions, plus the replicated, shared-pool or stopping definitions on
// any node that was added, removed or changed.
func touchedOrOnChangedNode(tx *model.Tx) []*model.Definition {
	if change := tx.Touched(); !change.All && len(change.DirectNodes) == 0 {
		return touchedDefinitions(tx)
	}
	out := slices.Concat(touchedDefinitions(tx), affectedDRBDDefinitions(tx), sharedPoolDefinitions(tx),
		stoppingDefinitions(tx))
	slices.SortFunc(out, byName)
	return slices.Compact(out)
}

// stoppingDefinitions returns the definitions whose deletion or rollback waits for a node that has changed.
func stoppingDefinitions(tx *model.Tx) (out []*model.Definition) {
	for _, node := range tx.Touched().DirectNodes {
		if !hasNodeChanged(tx, node) {
			continue
		}
		for r := range tx.ResourcesOn(node) {
			if d, ok := tx.Definitions.Get(r.Definition); ok && replica.IsStopping(tx.World, d) {
				out = append(out, d)
			}
		}
	}
	return out
}

// sharedPoolDefinitions returns the definitions in the shared pools of nodes that were added, removed or
// changed.
func sharedPoolDefinitions(tx *model.Tx) (out []*model.Definition) {
	for _, node := range tx.Touched().DirectNodes {
		if !hasNodeChanged(tx, node) || !slices.ContainsFunc(slices.Collect(tx.Pools.Under(node)),
			(*model.Pool).UsesLvmlockd) {
			continue
		}
		for r := range tx.ResourcesOn(node) {
			if d, ok := tx.Definitions.Get(r.Definition); ok && sharedpool.Space(tx.World, r) != "" {
				out = append(out, d)
			}
		}
	}
	return out
}

func byName(a, b *model.Definition) int { return strings.Compare(model.Key(a.Name), model.Key(b.Name)) }

// affectedLiveDRBDDefinitions returns the definitions from affectedDRBDDefinitions that are not being
// deleted.
func affectedLiveDRBDDefinitions(tx *model.Tx) []*model.Definition {
	return slices.DeleteFunc(affectedDRBDDefinitions(tx), func(d *model.Definition) bool { return d.Deleting != nil })
}

// affectedDRBDDefinitions returns the replicated definitions that the transaction may affect: those that it
// has touched, and those with a replica on a node that was added, removed or changed.
func affectedDRBDDefinitions(tx *model.Tx) []*model.Definition {
	change := tx.Touched()
	var out []*model.Definition
	add := func(name string) {
		if d, ok := tx.Definitions.Get(name); ok && replica.IsReplicated(d) {
			out = append(out, d)
		}
	}
	for key := range tx.AffectedDefinitions() {
		add(key)
	}
	for _, key := range change.DirectNodes {
		if !hasNodeChanged(tx, key) {
			continue
		}
		for r := range tx.ResourcesOn(key) {
			add(r.Definition)
		}
	}
	if change.All {
		for d := range tx.Definitions.All {
			add(d.Name)
		}
	}
	slices.SortFunc(out, byName)
	return slices.Compact(out)
}

// hasNodeChanged reports whether a node has changed in a way that matters to its replicas. Visiting all of
// them for every report from the node would be too slow.
func hasNodeChanged(tx *model.Tx, node string) bool {
	oldNode, existed := tx.Base().Nodes.Get(node)
	newNode, exists := tx.Nodes.Get(node)
	if existed != exists || oldNode != newNode {
		return true
	}
	before, _ := tx.Base().NodeStatus.Get(node)
	now, _ := tx.NodeStatus.Get(node)
	if before == nil || now == nil {
		return before != now
	}
	return before.State != now.State || before.Host != now.Host || before.TLS != now.TLS
}
