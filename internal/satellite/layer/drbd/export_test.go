package drbd

// LocalUname returns the host name and node ID of the local node.
func (r *Resource) LocalUname() (string, int) {
	n, _ := r.localNode()
	return n.Uname, n.NodeID
}

// ExpectedCounts returns the number of disks and peers that DRBD should have.
func (r *Resource) ExpectedCounts() (disks, peers int) {
	n, _ := r.localNode()
	if !n.Diskless {
		disks = len(r.Volumes)
	}
	return disks, len(r.linkedPeers())
}

// WithNetKiB returns m with a data area of the given size in front of the metadata.
func (m Metadata) WithNetKiB(kib int64) Metadata {
	m.bmOffset = kib << 10
	return m
}

// RunDumpMD exposes runDumpMD.
var RunDumpMD = runDumpMD
