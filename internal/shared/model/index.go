package model

import (
	"maps"
	"slices"
	"sync"
)

// Definitions and replicas are nearly all of a large world. While it is loaded they go into their
// own tables alone, and the indexes are built afterwards in the order of their keys: appending to
// a tree costs a fraction of inserting.

func (w *World) loadDefinition(d *Definition) { w.Definitions.m.Load(Key(d.Name), d) }
func (w *World) loadResource(r *Resource)     { w.Resources.m.Load(Key(r.Definition, r.Node), r) }

// buildIndexes makes what putDefinition and putResource keep up to date.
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
		s := shift{w: w}
		for _, r := range replicas {
			s.accountOf(r.of, r.Resource, 1)
		}
		s.done()
	}
}

func (w *World) indexDefinitions() {
	for d := range w.Definitions.All {
		w.indexMinors(d)
		w.byGroup.m.Load(Key(d.Group, d.Name), d)
	}
}

// loadedReplica has its definition at hand: a lookup in a large table, out of the keys' order,
// misses the processor's caches.
type loadedReplica struct {
	*Resource
	of *Definition
}

// replicasByNode has a list of replicas for each node, in the order of the nodes' names.
func (w *World) replicasByNode() [][]loadedReplica {
	on := map[string][]loadedReplica{}
	var d *Definition
	for r := range w.Resources.All {
		if d == nil || d.Name != r.Definition {
			d, _ = w.Definitions.Get(r.Definition)
		}
		on[r.Node] = append(on[r.Node], loadedReplica{r, d})
	}
	out := make([][]loadedReplica, 0, len(on))
	for _, node := range slices.Sorted(maps.Keys(on)) {
		out = append(out, on[node])
	}
	return out
}

func (w *World) indexReplicas(replicas []loadedReplica) {
	for _, loaded := range replicas {
		r := loaded.Resource
		w.byNode.m.Load(Key(r.Node, r.Definition), r)
		w.indexPorts(r)
		for i := range r.Volumes {
			for pool := range r.Volumes[i].pools {
				w.byPool.m.Load(Key(r.Node, pool, r.Definition), r)
			}
		}
	}
}
