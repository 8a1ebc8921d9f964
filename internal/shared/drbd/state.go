package drbd

// Disk states.
const (
	// DiskDiskless means that there is no disk, or that it was detached.
	DiskDiskless = "Diskless"
	// DiskFailed is a transient state after an I/O error. The disk then becomes Diskless.
	DiskFailed = "Failed"
	// DiskInconsistent means that a resync has not finished, so the data does not represent any single point
	// in time.
	DiskInconsistent = "Inconsistent"
	// DiskOutdated means that the data is consistent, but a peer is known to have newer data.
	DiskOutdated = "Outdated"
	// DiskConsistent means that the data is consistent, but it is unknown whether a peer has newer data.
	DiskConsistent = "Consistent"
	DiskUpToDate   = "UpToDate"
)

// Roles of a resource on a node.
const (
	RolePrimary   = "Primary"
	RoleSecondary = "Secondary"
)

// SuspendedForFencing is the reason of a suspension that lasts until a lost peer is back or has been fenced.
const SuspendedForFencing = "fencing"

// Connection states.
const (
	Connected = "Connected"
	// StandAlone means that DRBD does not try to connect, after a split brain or an administrative
	// disconnect.
	StandAlone = "StandAlone"
)

// ConnectionStates returns all connection states, from worst to best.
func ConnectionStates() []string {
	return []string{StandAlone, "Disconnecting", "Unconnected", "Timeout", "BrokenPipe", "NetworkFailure",
		"ProtocolError", "TearDown", "Connecting", Connected}
}

// Replication states of a volume with respect to a peer.
const (
	ReplicationOff = "Off"
	// Established means that all writes are replicated. Blocks marked as out of sync may still differ.
	Established = "Established"
	SyncSource  = "SyncSource"
	SyncTarget  = "SyncTarget"
	PausedSyncS = "PausedSyncS"
	PausedSyncT = "PausedSyncT"
	// WFBitMapS, WFBitMapT and WFSyncUUID precede a resync.
	WFBitMapS  = "WFBitMapS"
	WFBitMapT  = "WFBitMapT"
	WFSyncUUID = "WFSyncUUID"
	VerifyS    = "VerifyS"
	VerifyT    = "VerifyT"
)

// IsSyncTarget reports whether a replication state belongs to the target of a running or imminent resync.
func IsSyncTarget(replication string) bool {
	switch replication {
	case SyncTarget, PausedSyncT, WFBitMapT, WFSyncUUID:
		return true
	}
	return false
}

// IsStartingSync reports whether a replication state is a transient state before a resync.
func IsStartingSync(replication string) bool {
	switch replication {
	case WFBitMapS, WFBitMapT, WFSyncUUID:
		return true
	}
	return false
}

// HasProgress reports whether a replication state belongs to a resync or an online verification.
func HasProgress(replication string) bool {
	switch replication {
	case SyncSource, SyncTarget, PausedSyncS, PausedSyncT, VerifyS, VerifyT:
		return true
	}
	return false
}

// Tristate is a boolean that may be unknown, because older kernels omit some of the fields that newer kernels
// report.
type Tristate uint8

// Values of Tristate.
const (
	Unknown Tristate = iota
	No
	Yes
)

// TristateOf converts an optional boolean.
func TristateOf(b *bool) Tristate {
	switch {
	case b == nil:
		return Unknown
	case *b:
		return Yes
	}
	return No
}

// Pointer converts t to an optional boolean, which is nil for Unknown.
func (t Tristate) Pointer() *bool {
	if t == Unknown {
		return nil
	}
	yes := t == Yes
	return &yes
}
