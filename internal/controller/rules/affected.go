package rules

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// touched returns the definitions that the transaction has touched.
func touched(tx *model.Tx) []*model.Definition {
	var out []*model.Definition
	for key := range tx.AffectedDefinitions() {
		if d, ok := tx.Definitions.Get(key); ok {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, byName)
	return out
}

// touchedLive returns the touched definitions that are not being deleted.
func touchedLive(tx *model.Tx) []*model.Definition {
	return slices.DeleteFunc(touched(tx), func(d *model.Definition) bool { return d.Deleting != nil })
}

// touchedOrOnChangedNode returns the touched definitions, plus the replicated or shared-pool definitions on
// any node that was added, removed or changed.
func touchedOrOnChangedNode(tx *model.Tx) []*model.Definition {
	if change := tx.Touched(); !change.All && len(change.DirectNodes) == 0 {
		return touched(tx)
	}
	out := slices.Concat(touched(tx), affectedReplicated(tx), inSharedPools(tx))
	slices.SortFunc(out, byName)
	return slices.Compact(out)
}

// inSharedPools returns the definitions in the shared pools of nodes that were added, removed or changed.
func inSharedPools(tx *model.Tx) (out []*model.Definition) {
	for _, node := range tx.Touched().DirectNodes {
		if !nodeChanged(tx, node) || !slices.ContainsFunc(slices.Collect(tx.Pools.Under(node)), (*model.Pool).Locked) {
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

// replicatedLive returns the definitions from affectedReplicated that are not being deleted.
func replicatedLive(tx *model.Tx) []*model.Definition {
	return slices.DeleteFunc(affectedReplicated(tx), func(d *model.Definition) bool { return d.Deleting != nil })
}

// affectedReplicated returns the replicated definitions that the transaction may affect: those that it has
// touched, and those with a replica on a node that was added, removed or changed.
func affectedReplicated(tx *model.Tx) []*model.Definition {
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
		if !nodeChanged(tx, key) {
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

// nodeChanged reports whether a node has changed in a way that matters to its replicas. Visiting all of them
// for every report from the node would be too slow.
func nodeChanged(tx *model.Tx, node string) bool {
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
	return before.State != now.State || before.Host != now.Host
}
