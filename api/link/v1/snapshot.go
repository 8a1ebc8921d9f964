package link

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// snapshotsSuffix is the suffix of the name of a snapshot instruction. It cannot collide with a resource
// name, which never contains a slash.
const snapshotsSuffix = "/snapshots"

// SnapshotsOf returns the name of the instruction for all snapshots of a resource on a node. That instruction
// is separate from the replica's instruction, because neither waits for the other and snapshots may outlive
// the replica.
func SnapshotsOf(resource string) string { return resource + snapshotsSuffix }

// ParseInstructionName returns the resource that an instruction name refers to, and reports whether it is a
// snapshot instruction. The comparison is case-insensitive.
func ParseInstructionName(name string) (resource string, snapshots bool) {
	if i := len(name) - len(snapshotsSuffix); i > 0 && strings.EqualFold(name[i:], snapshotsSuffix) {
		return name[:i], true
	}
	return name, false
}

// Snapshot is the instruction for a point-in-time snapshot of a resource's storage on a node. A satellite
// without snapshot support omits snapshots from its reports, so a snapshot exists only if it is reported as
// created.
type Snapshot struct {
	Name string `json:"name"`
	UUID string `json:"uuid"`
	// Create is the grant to take the snapshot. It ends once the snapshot has been reported as created, so a
	// snapshot that disappears later is reported and never replaced with a newer snapshot.
	Create bool `json:"create,omitempty"`
	// FindUsers applies ObserveRequest.FindUsers to the checks for use, because the volumes are deleted next.
	FindUsers bool `json:"find_users,omitempty"`
	// TakeOver is the grant to adopt a snapshot that LINSTOR took. See Volume.TakeOver.
	TakeOver bool `json:"take_over,omitempty"`
	// Group is set while the snapshot is being taken on several nodes simultaneously. In that case only a
	// SnapshotRequest takes the snapshot; the instruction alone does not.
	Group string `json:"group,omitempty"`
	// OfferPorts, if not empty, requests that other nodes can read the snapshot at one of these ports.
	OfferPorts []PortRange `json:"offer_ports,omitempty"`
	// Digest is set while a scrub compares the snapshot.
	Digest *DigestTask `json:"digest,omitempty"`
	// Decrypted is set if digests are, or may have been, read through LUKS.
	Decrypted bool `json:"decrypted,omitempty"`
	// Delete is the grant to destroy the snapshot.
	Delete  bool             `json:"delete,omitempty"`
	Volumes []SnapshotVolume `json:"volumes"`
}

// Origin is the snapshot from which a new volume is created. The snapshot is on the same backing storage as
// the pool of the new volume.
type Origin struct {
	Resource string `json:"resource"`
	Snapshot string `json:"snapshot"`
	// UUID is the identity of the snapshot's device. Source is the identity of the device of which the
	// snapshot was taken; an encrypted snapshot still carries it in its header.
	UUID   string `json:"uuid"`
	Source string `json:"source"`
	// Copied reports that the volume has already received the data through a Copy.
	Copied bool `json:"copied,omitempty"`
}

// Copy requests that a new volume is filled with the data of a snapshot. The replica is not brought up
// while one of its volumes has a Copy.
type Copy struct {
	Origin
	// Node is the node of the snapshot if it is another node. The copy then waits until Offer says how to read
	// from that node.
	Node  string `json:"node,omitempty"`
	Offer *Offer `json:"offer,omitempty"`
	// Pool is the storage pool of the snapshot.
	Pool string `json:"pool"`
	// SizeKiB is the amount of data. The rest of the volume is zeroed.
	SizeKiB int64 `json:"size_kib"`
	// Layer is the layer to whose device the data is written.
	Layer v1.LayerType `json:"layer"`
	// Decrypt requests that the snapshot is decrypted with the passphrase in Volume.LUKS.
	Decrypt bool `json:"decrypt,omitempty"`
	// RateKiB limits the copy, in KiB/s. 0 means unlimited.
	RateKiB int64 `json:"rate_kib,omitempty"`
}

// CopyReport is the progress of a Copy.
type CopyReport struct {
	// Done reports that all data is durable and has been verified.
	Done      bool  `json:"done,omitempty"`
	TotalKiB  int64 `json:"total_kib"`
	CopiedKiB int64 `json:"copied_kib"`
	// RateKiB is the average rate in KiB/s. RemainingMS is 0 if it is unknown.
	RateKiB     int64 `json:"rate_kib,omitempty"`
	RemainingMS int64 `json:"remaining_ms,omitempty"`
}

// RefFailedCopy is a key in the ObjRefs of a problem. It names a volume whose Copy has failed permanently.
const RefFailedCopy = "FailedCopy"

// SnapshotPhase is a phase of a coordinated snapshot. All participating nodes complete a phase before the
// next phase starts.
type SnapshotPhase string

// The phases of a coordinated snapshot. Writes are blocked from freeze or suspend until resume.
const (
	// SnapshotPrepare inspects the devices and plans the steps.
	SnapshotPrepare SnapshotPhase = "prepare"
	// SnapshotHooks runs the pre hooks of the request's resources. Their post hooks run when writes resume.
	SnapshotHooks SnapshotPhase = "hooks"
	// SnapshotFreeze freezes the mounted file systems of the request's resources, with the same timeouts as
	// SnapshotSuspend. It is sent only to nodes that use a resource, and the snapshot continues if it fails.
	SnapshotFreeze SnapshotPhase = "freeze"
	// SnapshotSuspend suspends all writes. The node resumes them automatically when the time limit expires or
	// the controller has been silent for too long, even if the controller or the satellite has died.
	SnapshotSuspend SnapshotPhase = "suspend"
	// SnapshotKeepSuspended is a keepalive that the controller sends while writes are suspended.
	SnapshotKeepSuspended SnapshotPhase = "hold"
	SnapshotTake          SnapshotPhase = "take"
	// SnapshotResume resumes writes. It is always sent, even after a failure.
	SnapshotResume SnapshotPhase = "resume"
)

// SnapshotRequest asks a node to run one phase.
type SnapshotRequest struct {
	Fence Fence         `json:"fence"`
	Group string        `json:"group"`
	Phase SnapshotPhase `json:"phase"`
	// Resources lists the resources to snapshot.
	Resources []string `json:"resources"`
	// LimitMS is the maximum time for which writes may be suspended, in milliseconds. It applies to the
	// suspend phase.
	LimitMS int64 `json:"limit_ms,omitempty"`
	// SilenceMS is the maximum time for which writes stay suspended without another request, in milliseconds.
	// 0 means the same as LimitMS. It applies to the suspend phase.
	SilenceMS int64 `json:"silence_ms,omitempty"`
	// HookTimeoutMS limits each run of a hook, in milliseconds.
	HookTimeoutMS int64 `json:"hook_timeout_ms,omitempty"`
}

// SnapshotResponse is the response to a SnapshotRequest.
type SnapshotResponse struct {
	// WaitedUS is the time for which writes were suspended, in microseconds. The resume phase sets it.
	WaitedUS int64 `json:"waited_us,omitempty"`
	// TimedOut reports that the node resumed writes automatically before the resume phase, so the nodes'
	// snapshots may differ.
	TimedOut bool `json:"late,omitempty"`
	// InSync lists, by resource, the nodes whose disks hold the same data as this node's disk while writes
	// are suspended, including this node. The suspend phase sets it.
	InSync map[string][]string `json:"same,omitempty"`
	// InUse lists the resources whose devices are open on this node. Unsuspendable lists those among them
	// whose writes cannot be suspended and therefore continue. The prepare phase sets both fields.
	InUse         []string `json:"in_use,omitempty"`
	Unsuspendable []string `json:"loose,omitempty"`
	// HasHooks reports, in the prepare phase, that the node needs the hooks phase.
	HasHooks bool `json:"has_hooks,omitempty"`
	// Quiesced lists the resources whose application the hooks phase has prepared, or whose volumes all have a file
	// system that is frozen in or after the freeze phase.
	Quiesced []string `json:"quiesced,omitempty"`
}

// SnapshotVolume is the snapshot of one device in a pool: a volume's data device or one of its parts.
type SnapshotVolume struct {
	Number int `json:"number"`
	// Suffix is the suffix of the part. It is empty for the data device.
	Suffix string `json:"suffix,omitempty"`
	// UUID is the identity of the snapshot's device. Source is the identity of the device of which the
	// snapshot is taken.
	UUID   string `json:"uuid"`
	Source string `json:"source"`
	Pool   string `json:"pool"`
	// Props holds the storage driver properties of the source.
	Props map[string]string `json:"props,omitempty"`
}

// SnapshotReport is the observed state of a snapshot.
type SnapshotReport struct {
	Name string `json:"name"`
	UUID string `json:"uuid"`
	// Created reports that all devices of the snapshot exist and are complete.
	Created bool `json:"made,omitempty"`
	// InUse reports that the resource's device was in use right after the snapshot was taken. Writes from
	// then on are not in the snapshot.
	InUse bool `json:"in_use,omitempty"`
	// Deleted reports that all devices of the snapshot have been removed, as Snapshot.Delete allows.
	Deleted bool `json:"gone,omitempty"`
	// Offer is the result of Snapshot.OfferPorts. Its keys are the UUIDs of the snapshot's devices.
	Offer *Offer `json:"offer,omitempty"`
	// Digest is the result of Snapshot.Digest.
	Digest *DigestReport `json:"digest,omitempty"`
	// Lost reports that a device of the snapshot existed earlier and can no longer be found.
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
	SizeKiB      int64  `json:"size_kib,omitempty"`
}
