package drbd

// Minimum versions of DRBD and drbd-utils for optional features.
var (
	// SinceTiebreaker is the first pair of versions that lets a resource file specify which diskless nodes
	// have a vote.
	SinceTiebreaker = Tools{Kernel: Version{9, 3, 1}, Utils: utils934}
	// SinceOutsideAddress is the first drbd-utils version that lets a resource file specify an outside
	// address for a node.
	SinceOutsideAddress = Version{9, 23, 0}
	// SincePeersResyncAfter is the first version in which drbdadm also parses the resync-after option of
	// peers. Older versions try to resolve the named volume on the peer's behalf, and fail.
	SincePeersResyncAfter = Version{9, 23, 1}
	// SinceBitmapBlock is the first drbd-utils version that supports bitmaps in which one bit covers more
	// than 4 KiB.
	SinceBitmapBlock = utils933
)

// SupportsMixedStorage reports whether a module version supports replicas on storage with different granularity.
func (v Version) SupportsMixedStorage() bool {
	if v.AtLeast(Version{9, 2, 0}) {
		return v.AtLeast(Version{9, 2, 7})
	}
	return v.AtLeast(Version{9, 1, 18})
}

// CanForgetDisklessPeers reports whether a module version can forget a peer that has no bitmap in the
// metadata. Older versions count the vote of such a peer forever.
func (v Version) CanForgetDisklessPeers() bool {
	if v.AtLeast(Version{9, 2, 0}) {
		return v.AtLeast(Version{9, 2, 5})
	}
	return v.AtLeast(Version{9, 1, 16})
}

// ResyncWithoutReplication is the peer device option with which a Primary sends no writes to a disk during most of
// its resync. It is the default since DRBD 9.3.0. In 9.3.3, a disk that syncs from a Secondary never tells a diskless
// Primary to send them again, and becomes UpToDate without the last ones.
const ResyncWithoutReplication = "resync-without-replication"

// ResyncsWithoutReplication reports whether the module uses ResyncWithoutReplication by default, and whether the tools
// can turn it off.
func (t Tools) ResyncsWithoutReplication() (isDefault, canTurnOff bool) {
	return t.Kernel.AtLeast(branch93), t.Utils.AtLeast(Version{9, 32, 0})
}
