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
			s.account(r, 1)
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

// replicasByNode has a list of replicas for each node, in the order of the nodes' names.
func (w *World) replicasByNode() [][]*Resource {
	on := map[string][]*Resource{}
	for r := range w.Resources.All {
		on[r.Node] = append(on[r.Node], r)
	}
	out := make([][]*Resource, 0, len(on))
	for _, node := range slices.Sorted(maps.Keys(on)) {
		out = append(out, on[node])
	}
	return out
}

func (w *World) indexReplicas(replicas []*Resource) {
	for _, r := range replicas {
		w.byNode.m.Load(Key(r.Node, r.Definition), r)
		w.indexPorts(r)
		for i := range r.Volumes {
			for pool := range r.Volumes[i].pools {
				w.byPool.m.Load(Key(r.Node, pool, r.Definition), r)
			}
		}
	}
}
