package drbd

// States of a disk.
const (
	// DiskDiskless: there is no disk, or it was detached.
	DiskDiskless = "Diskless"
	// DiskFailed lasts for a moment after an I/O error; the disk is Diskless then.
	DiskFailed = "Failed"
	// DiskInconsistent: a resync has not ended, so the data is of no single moment.
	DiskInconsistent = "Inconsistent"
	// DiskOutdated: the data is of one moment, and a peer is known to have newer data.
	DiskOutdated = "Outdated"
	// DiskConsistent: the data is of one moment, and it is not known whether a peer has newer
	// data.
	DiskConsistent = "Consistent"
	DiskUpToDate   = "UpToDate"
)

// Roles of a resource on a node.
const (
	RolePrimary   = "Primary"
	RoleSecondary = "Secondary"
)

// States of a connection.
const (
	Connected = "Connected"
	// StandAlone: nobody tries to connect, after a split brain or by an administrator's order.
	StandAlone = "StandAlone"
)

// ConnectionStates are all states of a connection, from the worst to the best.
func ConnectionStates() []string {
	return []string{StandAlone, "Disconnecting", "Unconnected", "Timeout", "BrokenPipe", "NetworkFailure", "ProtocolError", "TearDown", "Connecting", Connected}
}

// States of replication towards a peer.
const (
	ReplicationOff = "Off"
	// Established: both sides have all writes of each other, but for what is out of sync.
	Established = "Established"
	SyncSource  = "SyncSource"
	SyncTarget  = "SyncTarget"
	PausedSyncS = "PausedSyncS"
	PausedSyncT = "PausedSyncT"
	// WFBitMapS, WFBitMapT and WFSyncUUID come before a resync.
	WFBitMapS  = "WFBitMapS"
	WFBitMapT  = "WFBitMapT"
	WFSyncUUID = "WFSyncUUID"
	VerifyS    = "VerifyS"
	VerifyT    = "VerifyT"
)

// Receives tells whether a replication state is that of the side that gets data, or is about to.
func Receives(replication string) bool {
	switch replication {
	case SyncTarget, PausedSyncT, WFBitMapT, WFSyncUUID:
		return true
	}
	return false
}

// Negotiates tells whether a replication state lasts only until a resync begins.
func Negotiates(replication string) bool {
	switch replication {
	case WFBitMapS, WFBitMapT, WFSyncUUID:
		return true
	}
	return false
}

// HasProgress tells whether a resync or verification runs in a replication state.
func HasProgress(replication string) bool {
	switch replication {
	case SyncSource, SyncTarget, PausedSyncS, PausedSyncT, VerifyS, VerifyT:
		return true
	}
	return false
}

// Truth is yes, no, or not told: old kernels leave out what new ones say.
type Truth uint8

// Truths.
const (
	Untold Truth = iota
	No
	Yes
)

// TruthOf reads a value that may be left out.
func TruthOf(b *bool) Truth {
	switch {
	case b == nil:
		return Untold
	case *b:
		return Yes
	}
	return No
}

// Pointer is nil for what is not told.
func (t Truth) Pointer() *bool {
	if t == Untold {
		return nil
	}
	yes := t == Yes
	return &yes
}
