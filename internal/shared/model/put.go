package model

import "slices"

// The put methods define the table keys. A composite key starts with the part by which objects are listed.

func (w *World) putController(c *Controller) { w.Controllers.m.set(Key(controllerKey), c) }
func (w *World) putAuthority(a *Authority)   { w.Authorities.m.set(Key(controllerKey), a) }
func (w *World) putNode(n *Node)             { w.Nodes.m.set(Key(n.Name), n) }
func (w *World) putPoolDefinition(p *PoolDefinition) {
	w.PoolDefinitions.m.set(Key(p.Name), p)
}
func (w *World) putPool(p *Pool)   { w.Pools.m.set(Key(p.Node, p.Name), p) }
func (w *World) putGroup(g *Group) { w.Groups.m.set(Key(g.Name), g) }
func (w *World) putNodeConn(c *NodeConnection) {
	w.NodeConns.m.set(Key(c.A, c.B), c)
}
func (w *World) putResourceConn(c *ResourceConnection) {
	w.ResourceConns.m.set(Key(c.Definition, c.A, c.B), c)
}
func (w *World) putKeyValueStore(k *KeyValueStore) { w.KeyValueStores.m.set(Key(k.Name), k) }
func (w *World) putSnapshot(s *SnapshotDefinition) {
	w.Snapshots.m.set(Key(s.Definition, s.Name), s)
}

func (w *World) putDefinition(d *Definition) {
	s := deltaSet{w: w}
	s.accountAll(d.Name, -1)
	w.dropDefinitionIndex(d.Name)
	w.Definitions.m.set(Key(d.Name), d)
	w.indexNumbers(d)
	w.byGroup.m.set(Key(d.Group, d.Name), d)
	s.accountAll(d.Name, 1)
	s.flush()
}

func (w *World) dropDefinitionIndex(name string) {
	if old, ok := w.Definitions.Get(name); ok {
		w.byGroup.m.delete(Key(old.Group, old.Name))
		w.dropNumbers(old)
	}
}

func (w *World) deleteDefinition(name string) {
	s := deltaSet{w: w}
	s.accountAll(name, -1)
	w.dropDefinitionIndex(name)
	w.Definitions.m.delete(Key(name))
	s.accountAll(name, 1)
	s.flush()
}

func (w *World) putResource(r *Resource) {
	s := deltaSet{w: w}
	old, exists := w.Resources.Get(r.Definition, r.Node)
	sameKeys := exists && hasSameIndexKeys(old, r)
	if exists {
		s.account(old, -1)
	}
	if exists && !sameKeys {
		w.dropResourceIndex(old)
	}
	w.Resources.m.set(Key(r.Definition, r.Node), r)
	w.byNode.m.set(Key(r.Node, r.Definition), r)
	if !sameKeys {
		w.indexPorts(r)
	}
	for i := range r.Volumes {
		for pool := range r.Volumes[i].pools {
			w.byPool.m.set(Key(r.Node, pool, r.Definition), r)
		}
	}
	s.account(r, 1)
	s.flush()
}

func (w *World) putResourceStatus(st *ResourceStatus) {
	s := deltaSet{w: w}
	r, ok := w.Resources.Get(st.Definition, st.Node)
	if ok {
		s.account(r, -1)
	}
	w.ResourceStatus.m.set(Key(st.Definition, st.Node), st)
	if ok {
		s.account(r, 1)
	}
	s.flush()
}

// hasSameIndexKeys reports whether r has the same index keys as old, in which case the old index entries do
// not have to be removed first.
func hasSameIndexKeys(old, r *Resource) bool {
	return slices.Equal(old.ports(), r.ports()) && slices.EqualFunc(old.Volumes, r.Volumes, func(a, b Volume) bool {
		return a.Pool == b.Pool && len(a.Parts)+len(b.Parts) == 0
	})
}

func (w *World) dropResourceIndex(old *Resource) {
	w.byNode.m.delete(Key(old.Node, old.Definition))
	w.dropPorts(old)
	for _, v := range old.Volumes {
		for pool := range v.pools {
			w.byPool.m.delete(Key(old.Node, pool, old.Definition))
		}
	}
}

func (w *World) deleteResource(definition, node string) {
	s := deltaSet{w: w}
	if old, ok := w.Resources.Get(definition, node); ok {
		s.account(old, -1)
		w.dropResourceIndex(old)
	}
	w.Resources.m.delete(Key(definition, node))
	w.ResourceStatus.m.delete(Key(definition, node))
	s.flush()
}
