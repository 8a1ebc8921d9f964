package link

import (
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// snapshotsOf ends the name of an instruction about snapshots; no resource's name has a
// slash.
const snapshotsOf = "/snapshots"

// SnapshotsOf is the name of the instruction about all snapshots of a resource on a node.
// It is apart from that of the replica: neither waits for the other, and snapshots may
// outlive the replica.
func SnapshotsOf(resource string) string { return resource + snapshotsOf }

// Subject takes the name of an instruction apart: the resource, and whether the
// instruction is about its snapshots. Case does not count.
func Subject(name string) (resource string, snapshots bool) {
	if i := len(name) - len(snapshotsOf); i > 0 && strings.EqualFold(name[i:], snapshotsOf) {
		return name[:i], true
	}
	return name, false
}

// Snapshot is what a node shall keep of a resource's storage as it was at one moment.
// A satellite that does not know snapshots leaves them out of its reports: only what is
// reported made has been made.
type Snapshot struct {
	Name string `json:"name"`
	UUID string `json:"uuid"`
	// Create is the grant to take the snapshot. It ends once it was reported made: one
	// that has vanished since is reported, never replaced by one of a later moment.
	Create bool `json:"create,omitempty"`
	// TakeOver is the grant to take over a snapshot that LINSTOR has taken, as for volumes.
	TakeOver bool `json:"take_over,omitempty"`
	// Group is set while the snapshot is taken at one moment on several nodes: then only
	// a SnapshotCall takes it, and the instruction alone does not.
	Group string `json:"group,omitempty"`
	// Delete is the grant to destroy the snapshot.
	Delete  bool             `json:"delete,omitempty"`
	Volumes []SnapshotVolume `json:"volumes"`
}

// Origin is the snapshot of a volume's data that a new volume is a copy of. Both are in the
// same place: what the pool of the new volume lies on.
type Origin struct {
	Resource string `json:"resource"`
	Snapshot string `json:"snapshot"`
	// UUID is the identity of the snapshot's device, Source that of the device that it was
	// taken of, which an encrypted one still bears in its header.
	UUID   string `json:"uuid"`
	Source string `json:"source"`
}

// SnapshotPhase is a phase in which all nodes concerned take part before the next one begins.
type SnapshotPhase string

// Phases of taking snapshots at one moment. Writes wait from freeze or suspend until resume.
const (
	// SnapshotPrepare looks at the devices and works out the steps.
	SnapshotPrepare SnapshotPhase = "prepare"
	// SnapshotFreeze freezes the mounted file systems of the call's resources, under the same time limits
	// as SnapshotSuspend. Only nodes that use a resource get it, and the snapshot continues if it fails.
	SnapshotFreeze SnapshotPhase = "freeze"
	// SnapshotSuspend holds back all writes; the node lets them go by itself when the time
	// is up or it has not heard from the controller for a while, whatever has become of the
	// controller or the satellite.
	SnapshotSuspend SnapshotPhase = "suspend"
	// SnapshotHold says while writes wait that the controller is still there.
	SnapshotHold SnapshotPhase = "hold"
	SnapshotTake SnapshotPhase = "take"
	// SnapshotResume lets the writes go. It is asked for in any case, also after a failure.
	SnapshotResume SnapshotPhase = "resume"
)

// SnapshotCall asks a node for its part of a phase.
type SnapshotCall struct {
	Fence Fence         `json:"fence"`
	Group string        `json:"group"`
	Phase SnapshotPhase `json:"phase"`
	// Resources are those whose snapshots are taken.
	Resources []string `json:"resources"`
	// LimitMS is how long writes may wait, in milliseconds. It counts with suspend.
	LimitMS int64 `json:"limit_ms,omitempty"`
	// SilenceMS is how long they may wait without a further call, in milliseconds; 0 for as
	// long as LimitMS. It counts with suspend.
	SilenceMS int64 `json:"silence_ms,omitempty"`
}

// SnapshotAnswer is the answer to a SnapshotCall.
type SnapshotAnswer struct {
	// WaitedUS is how long writes have waited, in microseconds. It is told with resume.
	WaitedUS int64 `json:"waited_us,omitempty"`
	// Late tells that the node let writes go by itself before the resume: the snapshots may differ.
	Late bool `json:"late,omitempty"`
	// Same has, by resource, the nodes whose disks hold the same data as this node's while
	// writes are held back, this node included. It is told with suspend.
	Same map[string][]string `json:"same,omitempty"`
	// InUse are the resources whose devices are open on this node, Loose those of them to which
	// writes go on, since nothing can hold them back. Both are told with prepare.
	InUse []string `json:"in_use,omitempty"`
	Loose []string `json:"loose,omitempty"`
}

// SnapshotVolume is the snapshot of one device of a pool: a volume's data or one of
// its parts.
type SnapshotVolume struct {
	Number int `json:"number"`
	// Suffix is that of the part; empty for the data.
	Suffix string `json:"suffix,omitempty"`
	// UUID is the identity of the snapshot's device, Source that of the device that it
	// is taken of.
	UUID   string `json:"uuid"`
	Source string `json:"source"`
	Pool   string `json:"pool"`
	// Props are the storage driver's properties of the source.
	Props map[string]string `json:"props,omitempty"`
}

// SnapshotReport is the observed state of a snapshot.
type SnapshotReport struct {
	Name string `json:"name"`
	UUID string `json:"uuid"`
	// Made tells that all devices of the snapshot are there and complete.
	Made bool `json:"made,omitempty"`
	// InUse tells that the resource's device was in use once the snapshot had just been
	// taken: what is written then is not in it.
	InUse bool `json:"in_use,omitempty"`
	// Gone tells that none of its devices is there any more, as Snapshot.Delete allows.
	Gone bool `json:"gone,omitempty"`
	// Lost tells that a device of the snapshot was there before and is not found any more.
	Lost    bool                   `json:"lost,omitempty"`
	Problem *v1.ApiCallRc          `json:"problem,omitempty"`
	Volumes []SnapshotVolumeReport `json:"volumes,omitempty"`
}

// SnapshotVolumeReport is the observed state of one device of a snapshot.
type SnapshotVolumeReport struct {
	Number int    `json:"number"`
	Suffix string `json:"suffix,omitempty"`
	// Device is the name of the snapshot in its pool.
	Device       string `json:"device"`
	AllocatedKiB int64  `json:"allocated_kib"`
}
