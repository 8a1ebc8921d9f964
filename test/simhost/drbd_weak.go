package simhost

// A node that is only indirectly connected to a Primary does not receive its writes. The kernel calls such a
// node weak. It outdates the node's disk as soon as a two-phase commit reveals the Primary, even if nothing
// has been written. That happens when any two nodes connect, when the weak node loses a connection, and when
// another node becomes Primary.

// outdateIfWeak outdates the disks of this node if it is only indirectly connected to a Primary.
func (r *drbdRes) outdateIfWeak() {
	if r.role() == rolePrimary || r.seesPrimary() {
		return
	}
	for _, p := range r.partition() {
		if p.role() == rolePrimary {
			r.outdate()
			return
		}
	}
}

// outdateWeakPeers outdates the disks of all nodes that are only indirectly connected to this Primary.
func (r *drbdRes) outdateWeakPeers() {
	for _, w := range r.partition() {
		if w != r {
			w.outdateIfWeak()
		}
	}
}

// seesPrimary reports whether the node is directly connected to a Primary.
func (r *drbdRes) seesPrimary() bool {
	for _, l := range r.links {
		if l.peerRole() == rolePrimary {
			return true
		}
	}
	return false
}

// outdate outdates all usable disks of the node.
func (r *drbdRes) outdate() {
	for _, v := range r.sortedVols() {
		if v.md != nil && (v.disk == diskUpToDate || v.disk == diskConsistent) {
			v.setDisk(diskOutdated)
		}
	}
}
