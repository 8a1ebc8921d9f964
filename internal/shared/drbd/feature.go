package drbd

// Versions from which on DRBD and its tools know something.
var (
	// SinceTiebreaker: a resource file says which diskless nodes have a vote.
	SinceTiebreaker = Tools{Kernel: Version{9, 3, 1}, Utils: utils934}
	// SinceOutsideAddress: a resource file says under which other address a node is reached.
	SinceOutsideAddress = Version{9, 23, 0}
	// SincePeersResyncAfter: drbdadm reads the option resync-after of peers, too. Older tools
	// look for the volume that it names on the peer's behalf, and fail.
	SincePeersResyncAfter = Version{9, 23, 1}
	// SinceBitmapBlock: one bit of a bitmap can stand for more than 4 KiB.
	SinceBitmapBlock = utils933
)

// MixesStorage tells whether a kernel copes with replicas on storage of unlike granularity.
func (v Version) MixesStorage() bool {
	if v.AtLeast(Version{9, 2, 0}) {
		return v.AtLeast(Version{9, 2, 7})
	}
	return v.AtLeast(Version{9, 1, 18})
}

// ForgetsVoters tells whether a kernel forgets a peer that has no bitmap in the metadata. Older
// kernels count its vote for ever.
func (v Version) ForgetsVoters() bool {
	if v.AtLeast(Version{9, 2, 0}) {
		return v.AtLeast(Version{9, 2, 5})
	}
	return v.AtLeast(Version{9, 1, 16})
}
