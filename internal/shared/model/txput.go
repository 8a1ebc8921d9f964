package model

import (
	"math"
	"slices"
)

// SetController stores the controller's properties, which are also sent to all satellites.
func (tx *Tx) SetController(c *Controller) {
	if r := tx.WrappedKey(); c.WrappedKey == nil && r != nil {
		// A caller that only sets properties must not erase the master key.
		c.WrappedKey = r
	}
	if old := tx.Controller(); old != nil && c.KeyRecoveredFrom == "" {
		c.KeyRecoveredFrom = old.KeyRecoveredFrom
	}
	if old := tx.Controller(); old != nil && old.UsesReplicationTLS {
		c.UsesReplicationTLS = true
	}
	tx.putController(c)
	tx.record(kindController, Key(controllerKey), c)
	tx.touched.All = true
}

// SetAuthority stores the cluster's certificate authority.
func (tx *Tx) SetAuthority(a *Authority) {
	tx.putAuthority(a)
	tx.record(kindAuthority, Key(controllerKey), a)
}

// PutNode stores a node.
func (tx *Tx) PutNode(n *Node) {
	tx.touchPeers(n)
	tx.putNode(n)
	tx.record(kindNode, Key(n.Name), n)
	tx.touchNodeDirectly(n.Name)
}

// DeleteNode removes a node, its pools, its connections and its status.
func (tx *Tx) DeleteNode(name string) {
	var pools []*Pool
	tx.Pools.Under(name)(func(p *Pool) bool { pools = append(pools, p); return true })
	for _, p := range pools {
		tx.DeletePool(p.Node, p.Name)
	}
	var conns []*NodeConnection
	for c := range tx.NodeConns.All {
		if Key(c.A) == Key(name) || Key(c.B) == Key(name) {
			conns = append(conns, c)
		}
	}
	for _, c := range conns {
		tx.DeleteNodeConn(c.A, c.B)
	}
	tx.Nodes.m.delete(Key(name))
	tx.NodeStatus.m.delete(Key(name))
	tx.record(kindNode, Key(name), nil)
	tx.touchNodeDirectly(name)
}

// PutPoolDefinition stores a storage pool definition.
func (tx *Tx) PutPoolDefinition(p *PoolDefinition) {
	tx.putPoolDefinition(p)
	tx.record(kindPoolDefinition, Key(p.Name), p)
	tx.touched.All = true
}

// DeletePoolDefinition removes a storage pool definition.
func (tx *Tx) DeletePoolDefinition(name string) {
	tx.PoolDefinitions.m.delete(Key(name))
	tx.record(kindPoolDefinition, Key(name), nil)
}

// PutPool stores a storage pool.
func (tx *Tx) PutPool(p *Pool) {
	if old, ok := tx.Pools.Get(p.Node, p.Name); ok && !equalIgnoringAux(old.Props, p.Props) {
		for r := range tx.ResourcesIn(p.Node, p.Name) {
			tx.touchDefinition(r.Definition)
		}
	}
	tx.putPool(p)
	tx.record(kindPool, Key(p.Node, p.Name), p)
	tx.touchPool(p.Node, p.Name)
	tx.touchNode(p.Node)
}

// DeletePool removes a storage pool and its status.
func (tx *Tx) DeletePool(node, name string) {
	tx.Pools.m.delete(Key(node, name))
	tx.PoolStatus.m.delete(Key(node, name))
	tx.DeleteSpaceDays(node, name, math.MaxInt)
	tx.record(kindPool, Key(node, name), nil)
	tx.touchPool(node, name)
	tx.touchNode(node)
}

// PutGroup stores a resource group.
func (tx *Tx) PutGroup(g *Group) {
	tx.putGroup(g)
	tx.record(kindGroup, Key(g.Name), g)
	for d := range tx.DefinitionsOf(g.Name) {
		tx.markRequested(d.Name)
		tx.touchDefinition(d.Name)
	}
}

// DeleteGroup removes a resource group.
func (tx *Tx) DeleteGroup(name string) {
	tx.Groups.m.delete(Key(name))
	tx.record(kindGroup, Key(name), nil)
}

// PutDefinition stores a resource definition with its volume definitions.
func (tx *Tx) PutDefinition(d *Definition) {
	tx.putDefinition(d)
	tx.record(kindDefinition, Key(d.Name), d)
	tx.markRequested(d.Name)
	tx.touchDefinition(d.Name)
}

// DeleteDefinition removes a resource definition.
func (tx *Tx) DeleteDefinition(name string) {
	var conns []*ResourceConnection
	tx.ResourceConns.Under(name)(func(c *ResourceConnection) bool { conns = append(conns, c); return true })
	for _, c := range conns {
		tx.DeleteResourceConn(c.Definition, c.A, c.B)
	}
	d, known := tx.Definitions.Get(name)
	for _, t := range slices.Collect(tx.Transfers.Under(name)) {
		// A failed restore deletes the definition that it created. The record of the transfer must remain to
		// show the error.
		createdByTransfer := known && t.CreatedDefinition == d.UUID
		failed := createdByTransfer && t.Problem != "" && !t.Aborted
		if !t.Active() && !failed {
			tx.DeleteTransfer(t)
		}
	}
	tx.deleteDefinition(name)
	tx.record(kindDefinition, Key(name), nil)
	tx.touchDefinition(name)
}

// PutVolumeDefinition replaces an existing volume definition.
func (tx *Tx) PutVolumeDefinition(definition string, vd VolumeDefinition) {
	d, ok := tx.Definitions.Get(definition)
	if !ok {
		return
	}
	next := *d
	next.Volumes = slices.Clone(d.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == vd.Number {
			next.Volumes[i] = vd
		}
	}
	tx.PutDefinition(&next)
}

// PutResource stores a replica.
func (tx *Tx) PutResource(r *Resource) {
	tx.putResource(r)
	tx.record(kindResource, Key(r.Definition, r.Node), r)
	tx.markRequested(r.Definition)
	tx.touchDefinition(r.Definition)
	tx.touchNode(r.Node)
}

// DeleteResource removes a replica's record and its status.
func (tx *Tx) DeleteResource(definition, node string) {
	tx.EndLiveMigration(definition, node)
	tx.deleteResource(definition, node)
	tx.record(kindResource, Key(definition, node), nil)
	tx.markRequested(definition)
	tx.touchDefinition(definition)
	tx.touchNode(node)
}

// PutNodeConn stores the properties of a pair of nodes.
func (tx *Tx) PutNodeConn(c *NodeConnection) {
	tx.putNodeConn(c)
	tx.record(kindNodeConn, Key(c.A, c.B), c)
	tx.touchPair(c.A, c.B)
}

// DeleteNodeConn removes the properties of a pair of nodes.
func (tx *Tx) DeleteNodeConn(a, b string) {
	tx.NodeConns.m.delete(Key(a, b))
	tx.record(kindNodeConn, Key(a, b), nil)
	tx.touchPair(a, b)
}

// PutResourceConn stores the properties of a pair of replicas.
func (tx *Tx) PutResourceConn(c *ResourceConnection) {
	tx.putResourceConn(c)
	tx.record(kindResourceConn, Key(c.Definition, c.A, c.B), c)
	tx.touchDefinition(c.Definition)
}

// DeleteResourceConn removes the properties of a pair of replicas.
func (tx *Tx) DeleteResourceConn(definition, a, b string) {
	tx.ResourceConns.m.delete(Key(definition, a, b))
	tx.record(kindResourceConn, Key(definition, a, b), nil)
	tx.touchDefinition(definition)
}

// PutKeyValueStore stores a key-value store.
func (tx *Tx) PutKeyValueStore(k *KeyValueStore) {
	tx.putKeyValueStore(k)
	tx.record(kindKeyValueStore, Key(k.Name), k)
}

// DeleteKeyValueStore removes a key-value store.
func (tx *Tx) DeleteKeyValueStore(name string) {
	tx.KeyValueStores.m.delete(Key(name))
	tx.record(kindKeyValueStore, Key(name), nil)
}

// PutSnapshot stores a snapshot.
func (tx *Tx) PutSnapshot(s *SnapshotDefinition) {
	tx.putSnapshot(s)
	tx.record(kindSnapshot, Key(s.Definition, s.Name), s)
	tx.touchDefinition(s.Definition)
}

// DeleteSnapshot removes a snapshot's record.
func (tx *Tx) DeleteSnapshot(definition, name string) {
	tx.Snapshots.m.delete(Key(definition, name))
	tx.record(kindSnapshot, Key(definition, name), nil)
	tx.touchDefinition(definition)
}

// DropSnapshotStatus discards a node's report about the snapshots of a definition.
func (tx *Tx) DropSnapshotStatus(definition, node string) {
	tx.SnapshotStatus.m.delete(Key(definition, node))
}

// SetSnapshotStatus sets the volatile status of a definition's snapshots on a node.
func (tx *Tx) SetSnapshotStatus(s *SnapshotStatus) {
	tx.SnapshotStatus.m.set(Key(s.Definition, s.Node), s)
	tx.touchDefinition(s.Definition)
	tx.touched.Status = true
}

// SetNodeStatus sets the volatile status of a node.
func (tx *Tx) SetNodeStatus(s *NodeStatus) {
	tx.NodeStatus.m.set(Key(s.Node), s)
	tx.touchNodeDirectly(s.Node)
	tx.touched.Status = true
}

// SetPoolStatus sets the volatile status of a storage pool.
func (tx *Tx) SetPoolStatus(s *PoolStatus) {
	tx.PoolStatus.m.set(Key(s.Node, s.Pool), s)
	tx.touched.Status = true
}

// SetResourceStatus sets the volatile status of a replica.
func (tx *Tx) SetResourceStatus(s *ResourceStatus) {
	tx.putResourceStatus(s)
	tx.touchDefinition(s.Definition)
	tx.touched.Status = true
}
