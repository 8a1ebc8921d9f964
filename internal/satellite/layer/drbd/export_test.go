package drbd

// LocalUname is the host that a resource is seen from, with its id.
func (r *Resource) LocalUname() (string, int) {
	n, _ := r.local()
	return n.Uname, n.NodeID
}

// Expectation is the number of disks and peers that DRBD shall have.
func (r *Resource) Expectation() (disks, peers int) {
	n, _ := r.local()
	if !n.Diskless {
		disks = len(r.Volumes)
	}
	return disks, len(r.linkedPeers())
}

// WithNetKiB is metadata with so much space before it.
func (m Metadata) WithNetKiB(kib int64) Metadata {
	m.bmOffset = kib << 10
	return m
}
