package rules

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// touched lists the definitions that a change has touched.
func touched(tx *model.Tx) []*model.Definition {
	var out []*model.Definition
	for key := range tx.Concerned() {
		if d, ok := tx.Definitions.Get(key); ok {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, byName)
	return out
}

// staying lists the definitions of touched that are not being deleted.
func staying(tx *model.Tx) []*model.Definition {
	return slices.DeleteFunc(touched(tx), func(d *model.Definition) bool { return d.Deleting != nil })
}

// concerned lists the definitions that a change has touched, and the replicated or shared definitions on a node
// that has come, gone or changed.
func concerned(tx *model.Tx) []*model.Definition {
	if change := tx.Touched(); !change.All && len(change.OwnNodes) == 0 {
		return touched(tx)
	}
	out := slices.Concat(touched(tx), affected(tx), inSharedPools(tx))
	slices.SortFunc(out, byName)
	return slices.Compact(out)
}

// inSharedPools lists the definitions in the shared pools of nodes that have come, gone or changed.
func inSharedPools(tx *model.Tx) (out []*model.Definition) {
	for _, node := range tx.Touched().OwnNodes {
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

// replicated lists the replicated definitions that a change may concern, without definitions that are
// being deleted: they are left alone.
func replicated(tx *model.Tx) []*model.Definition {
	return slices.DeleteFunc(affected(tx), func(d *model.Definition) bool { return d.Deleting != nil })
}

// affected lists the replicated definitions that a change may concern: the definitions that it has
// touched, and all definitions with a replica on a node that has come, gone or changed.
func affected(tx *model.Tx) []*model.Definition {
	change := tx.Touched()
	var out []*model.Definition
	add := func(name string) {
		if d, ok := tx.Definitions.Get(name); ok && replica.Replicated(d) {
			out = append(out, d)
		}
	}
	for key := range tx.Concerned() {
		add(key)
	}
	for _, key := range change.OwnNodes {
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

// nodeChanged tells whether a node has changed in what matters to its replicas: looking at all of them
// for each report of the node would be slow.
func nodeChanged(tx *model.Tx, node string) bool {
	was, had := tx.Base().Nodes.Get(node)
	is, has := tx.Nodes.Get(node)
	if had != has || was != is {
		return true
	}
	before, _ := tx.Base().NodeStatus.Get(node)
	now, _ := tx.NodeStatus.Get(node)
	return before != now && (before == nil || now == nil || before.State != now.State || before.Host != now.Host)
}
