package model

import (
	"maps"
	"slices"
	"sync"
)

// loadDefinition and loadResource add an object to its primary table only. Definitions and replicas make up
// nearly all of a large World, so their indexes are built after loading, in key order: appending to a tree is
// much cheaper than inserting.

func (w *World) loadDefinition(d *Definition) { w.Definitions.m.load(Key(d.Name), d) }
func (w *World) loadResource(r *Resource)     { w.Resources.m.load(Key(r.Definition, r.Node), r) }

// buildIndexes builds the indexes that putDefinition and putResource maintain incrementally.
func (w *World) buildIndexes() {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(w.indexDefinitions)
	nodes := w.replicasByNode()
	wg.Go(func() {
		for _, replicas := range nodes {
			w.indexReplicas(replicas)
		}
	})
	for _, replicas := range nodes {
		s := deltaSet{w: w}
		for _, r := range replicas {
			s.accountWithDefinition(r.def, r.Resource, 1)
		}
		s.flush()
	}
}

func (w *World) indexDefinitions() {
	for d := range w.Definitions.All {
		w.indexNumbers(d)
		w.byGroup.m.load(Key(d.Group, d.Name), d)
	}
}

// loadedReplica pairs a replica with its definition. This avoids lookups in a large table in random key
// order, which miss the CPU caches.
type loadedReplica struct {
	*Resource
	def *Definition
}

// replicasByNode returns the replicas grouped by node, sorted by node name.
func (w *World) replicasByNode() [][]loadedReplica {
	perNode := map[string][]loadedReplica{}
	var d *Definition
	for r := range w.Resources.All {
		if d == nil || d.Name != r.Definition {
			d, _ = w.Definitions.Get(r.Definition)
		}
		perNode[r.Node] = append(perNode[r.Node], loadedReplica{r, d})
	}
	out := make([][]loadedReplica, 0, len(perNode))
	for _, node := range slices.Sorted(maps.Keys(perNode)) {
		out = append(out, perNode[node])
	}
	return out
}

func (w *World) indexReplicas(replicas []loadedReplica) {
	for _, loaded := range replicas {
		r := loaded.Resource
		w.byNode.m.load(Key(r.Node, r.Definition), r)
		w.indexPorts(r)
		for i := range r.Volumes {
			for pool := range r.Volumes[i].pools {
				w.byPool.m.load(Key(r.Node, pool, r.Definition), r)
			}
		}
	}
}
