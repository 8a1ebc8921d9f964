package simhost

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// printk adds a line to the kernel log. Simulated time can stand still, so the fraction of the timestamp counts the
// lines, to keep them distinct.
func (d *DRBD) printk(format string, args ...any) {
	const microseconds = 1_000_000
	d.log = fmt.Appendf(d.log, "[%d.%06d] drbd %s\n", time.Now().Unix(), d.logLineCount%microseconds,
		fmt.Sprintf(format, args...))
	d.logLineCount++
}

// logf adds a line about one volume of a peer to the kernel log.
func (l *drbdLink) logf(nr int, format string, args ...any) {
	l.res.d.printk("%s/%d drbd%d %s: %s", l.res.name, nr, l.res.vols[nr].minor, l.name, fmt.Sprintf(format, args...))
}

// ClearLog empties the kernel log, as a flood of other messages would.
func (d *DRBD) ClearLog() { d.m.withLock(func() { d.log = nil }) }

// partitionView has the bit masks of the node IDs in a partition, and of the Primaries among them.
type partitionView struct{ members, primaries uint64 }

// suspendForFencing suspends I/O because a connection is lost.
func (r *drbdRes) suspendForFencing(l *drbdLink) {
	if !r.isSuspendedForFencing() {
		r.d.printk("%s: susp-io( no -> fencing )", r.name)
		r.loggedView = &partitionView{}
	}
	l.awaitsFencing = true
}

// logPrimaries logs the cluster-wide state change that follows a change of the connections or roles. It models only
// those during a suspension for fencing. A node without peers logs nothing.
func (n *Network) logPrimaries() {
	for _, d := range n.nodes {
		for _, r := range d.res {
			switch {
			case r.isSuspendedForFencing():
				r.logPrimaries()
			case r.loggedView != nil:
				d.printk("%s: susp-io( fencing -> no )", r.name)
				r.loggedView = nil
			}
		}
	}
}

func (r *drbdRes) logPrimaries() {
	var view partitionView
	members := r.partition()
	for _, m := range members {
		view.members |= 1 << m.nodeID
		if m.role() == rolePrimary {
			view.primaries |= 1 << m.nodeID
		}
	}
	if view != *r.loggedView && len(members) > 1 {
		id := r.d.logLineCount
		r.d.printk("%s: Preparing cluster-wide state change %d: %d->all empty", r.name, id, r.nodeID)
		r.d.printk("%s: State change %d: primary_nodes=%X, weak_nodes=0", r.name, id, view.primaries)
		r.d.printk("%s: Committing cluster-wide state change %d (1ms)", r.name, id)
	}
	r.loggedView = &view
}

// logRoles logs the creation of resources, and the changes of their roles and of those of their peers.
func (n *Network) logRoles() {
	for _, d := range n.nodes {
		for _, r := range d.sortedResources() {
			r.logRoles()
		}
	}
}

func (r *drbdRes) logRoles() {
	if r.loggedRoles == nil {
		r.d.printk("%s: Starting worker thread (node-id %d)", r.name, r.nodeID)
		r.loggedRoles = map[string]string{"": roleSecondary}
	}
	for _, id := range slices.Sorted(maps.Keys(r.links)) {
		l, role := r.links[id], "Unknown"
		if peer := l.peer(); peer != nil {
			role = peer.role()
		}
		if old := cmp.Or(r.loggedRoles[l.name], "Unknown"); old != role && l.name != "" {
			r.d.printk("%s %s: peer( %s -> %s )", r.name, l.name, old, role)
			r.loggedRoles[l.name] = role
		}
	}
	if old := r.loggedRoles[""]; old != r.role() {
		r.d.printk("%s: role( %s -> %s )", r.name, old, r.role())
		r.loggedRoles[""] = r.role()
	}
}
