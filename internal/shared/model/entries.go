package model

import "github.com/tidwall/btree"

// PoolEntry is a storage pool with its status and its reserved space.
type PoolEntry struct {
	Pool *Pool
	// Status is the latest report; nil if there is none.
	Status      *PoolStatus
	Reservation Reservation
}

// PoolEntries iterates over all pools in the order of Pools.All. It performs a merge join of the tables,
// which is cheaper than a lookup per pool if there are many pools.
func (w *World) PoolEntries(yield func(PoolEntry) bool) {
	status, reservations := newCursor(w.PoolStatus.m), newCursor(w.reservations)
	w.Pools.m.scan(func(key string, p any) bool {
		return yield(PoolEntry{
			Pool:        p.(*Pool),
			Status:      valueOrZero[*PoolStatus](status.at(key)),
			Reservation: valueOrZero[Reservation](reservations.at(key)),
		})
	})
}

// NodeEntry is a node with its status and its replica count.
type NodeEntry struct {
	Node *Node
	// Status is the observed state of the satellite; nil if there is none.
	Status *NodeStatus
	// Resources is the number of replicas on the node.
	Resources int
}

// NodeEntries iterates over all nodes in the order of Nodes.All, using a merge join like PoolEntries.
func (w *World) NodeEntries(yield func(NodeEntry) bool) {
	status, counts := newCursor(w.NodeStatus.m), newCursor(w.replicaCounts)
	w.Nodes.m.scan(func(key string, n any) bool {
		return yield(NodeEntry{
			Node:      n.(*Node),
			Status:    valueOrZero[*NodeStatus](status.at(key)),
			Resources: valueOrZero[int](counts.at(key)),
		})
	})
}

// cursor looks up keys that are requested in ascending order.
type cursor struct {
	it    btree.MapIter[string, any]
	valid bool
}

func newCursor(m sortedMap) *cursor {
	c := &cursor{it: treeOf(m).Iter()}
	c.valid = c.it.First()
	return c
}

// at advances to key and returns its value, or nil if the key is absent.
func (c *cursor) at(key string) any {
	for c.valid {
		// The key is usually present, and testing for equality is faster than comparing the order.
		current := c.it.Key()
		if current == key {
			return c.it.Value()
		}
		if current > key {
			break
		}
		c.valid = c.it.Next()
	}
	return nil
}
