package model

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ConnState is the state of the connection to a satellite. The values are those of the API.
type ConnState string

// States of the connection to a satellite.
const (
	ConnOffline         ConnState = "OFFLINE"
	ConnConnected       ConnState = "CONNECTED"
	ConnOnline          ConnState = "ONLINE"
	ConnVersionMismatch ConnState = "VERSION_MISMATCH"
	ConnFullSyncFailed  ConnState = "FULL_SYNC_FAILED"
	ConnAuthError       ConnState = "AUTHENTICATION_ERROR"
	ConnHostname        ConnState = "HOSTNAME_MISMATCH"
	ConnOtherController ConnState = "OTHER_CONTROLLER"
	ConnNoSatellite     ConnState = "NO_STLT_CONN"
	ConnUnknown         ConnState = "UNKNOWN"
	// ConnQuarantined means that the satellite has sent invalid data, and is not contacted again until a user
	// reconnects it. LINSTOR's API has no such state, so it is rendered as ConnOffline.
	ConnQuarantined ConnState = "QUARANTINED"
)

// NodeStatus is the observed state of a satellite and of the connection to it.
type NodeStatus struct {
	Node  string
	State ConnState
	// Reason explains a state other than ONLINE to the user.
	Reason string
	// Correction tells the user how to fix the problem; empty if that is obvious from the state.
	Correction string
	// Since is when the node entered State.
	Since time.Time
	// Attempts is the number of connection attempts since the last successful connection.
	Attempts int
	// Host is the satellite's description of its host; nil before the first connection.
	Host *HostInfo
	// NodeFiles holds the reports of the current connection.
	NodeFiles
}

// NodeFiles is the observed state of a node's gateway targets and external files.
type NodeFiles struct {
	// Services lists the resources for which the node has a promoter configuration.
	Services []string
	// These fields are those of link.ServicesResponse.
	Stopping, Outdated, InvalidFiles, TargetFiles []string
	LocalServices                                 map[string]string
	// TargetProblems and FileProblems map a path to the reason why the node cannot apply that gateway target
	// file or external file. FileProblems may also have the key AllFiles.
	TargetProblems, FileProblems map[string]string
	// TLS is nil until the node has reported on its handshake daemon.
	TLS *link.NodeTLSReport
	// TargetFingerprints, by path, and FilesFingerprint identify the instructions that the node has reported
	// on. They are derived from secrets.
	TargetFingerprints map[string]string `json:"-"`
	FilesFingerprint   string            `json:"-"`
}

// AllFiles is the key in NodeFiles.FileProblems of a problem that affects every file.
const AllFiles = "its external files"

// HostInfo is a satellite's description of its host.
type HostInfo struct {
	// Session identifies the satellite process. Reports from an earlier session are stale.
	Session string
	// Uname is the host name that the node's kernel reports.
	Uname string
	OS    string
	// Version is the version of the satellite.
	Version string
	// Providers and Layers list the supported storage providers and layers.
	Providers            []v1.ProviderKind
	Layers               []v1.LayerType
	UnsupportedProviders map[string][]string
	UnsupportedLayers    map[string][]string
	Warnings             []string
	// Protocol is the protocol version of the session.
	Protocol int
	// CanCopy is set if the satellite supports block copies.
	CanCopy bool
	// CanRotate is set if the satellite can move to a new CA.
	CanRotate bool
	// CanTrackWrites is set if the satellite can create day-0 bitmaps.
	CanTrackWrites bool
	// CanWriteBack is set if the satellite can take snapshots of volumes with a cache.
	CanWriteBack bool
	// CanSwitchTLS is set if the satellite can turn TLS on or off for an existing connection.
	CanSwitchTLS bool
	// Plaintext is set if the connection to the satellite does not use TLS.
	Plaintext bool
	// LayerSet and ProviderSet contain Layers and Providers as sets for fast lookups.
	LayerSet    map[v1.LayerType]bool
	ProviderSet map[v1.ProviderKind]bool
	// HashAlgorithms lists the hash algorithms of the host's kernel; nil if unknown.
	HashAlgorithms []string
	// Versions maps "drbd" and "drbd-utils" to the installed versions.
	Versions map[string]string
	// MinXFSKiB is as in link.Welcome.
	MinXFSKiB int64
	// Leftovers lists the DRBD resources that were running on the host when it connected and for which the
	// cluster has no replica. Either they date from before the node was evicted or declared lost, or they
	// belong to another cluster.
	Leftovers []link.DRBDRunning
	// UnsupportedReasons maps each unsupported layer and provider kind to an explanation for the user.
	UnsupportedReasons map[string]string
}

// PoolStatus is the latest reported state of a storage pool.
type PoolStatus struct {
	Node, Pool string
	// Known is set if the satellite could read the pool, so that the sizes are valid.
	Known bool
	// FreeKiB includes the space of the trash, which the node purges when that space is needed.
	FreeKiB  int64
	TotalKiB int64
	// DataPercent and MetaPercent are the used shares of a thin pool's data and metadata space.
	DataPercent float64
	MetaPercent float64
	// GranularityKiB is the unit to which the pool rounds sizes up; 0 if it was not reported.
	GranularityKiB int64
	// ChunkKiB is as in link.PoolReport.
	ChunkKiB       int64
	MinIOSizeBytes int64
	// FullCopyReason is why a snapshot in this pool copies all data; empty if snapshots share their data.
	FullCopyReason string
	// DegradedReason is set if the pool works but has lost redundancy. The text says how to repair it.
	DegradedReason string
	// Unzeroed is set for a thin pool in which blocks that were never written may hold old data.
	Unzeroed bool
	// Disks is the health of the pool's disks, as far as it has been checked.
	Disks []v1.DiskHealth
	// Leftovers lists the resources that have volumes in the pool but no instruction on the node, for example
	// after the node was evicted.
	Leftovers []string
	// Orphans lists the volumes for which the node had no instruction when it scanned the pool.
	Orphans []link.Orphan
	// Problem is why the pool cannot be used; nil if it can.
	Problem *v1.ApiCallRc
}

// Progress is how far a satellite has applied its latest instruction.
type Progress string

// Progress values. They match the values that satellites report.
const (
	ProgressWorking Progress = "working"
	ProgressReady   Progress = "ready"
	ProgressFailed  Progress = "failed"
	ProgressDeleted Progress = "gone"
)

// ResourceStatus is the latest satellite report about a replica.
type ResourceStatus struct {
	Definition, Node string
	// Fingerprint identifies the instruction to which the report refers. If it differs from the current
	// fingerprint, the satellite has not seen the latest change.
	Fingerprint string
	Progress    Progress
	// PredatesRestart means that the satellite has been restarted since this report. Its host may have rebooted.
	PredatesRestart bool
	// Activity describes what the satellite is doing or waiting for.
	Activity string
	// Waiting means that the satellite has no steps to run for ProgressWorking until something else happens.
	Waiting bool
	// Problem is the error that the satellite reported; nil if there is none.
	Problem *v1.ApiCallRc
	// InUse is whether the device is in use; nil if unknown.
	InUse *bool
	// InUseSince is the start of the period in which the device has been continuously reported as in use; nil
	// if it is not in use.
	InUseSince *time.Time
	Volumes    []VolumeStatus
	// LinkDir, MountProblem and FilledKiB are as in link.ResourceReport.
	LinkDir, MountProblem string
	FilledKiB             map[int]int64
	// Since is when Progress last changed.
	Since time.Time
	// DRBD is the reported state of the DRBD resource; nil if the layer stack has no DRBD.
	DRBD *link.DRBDReport
	// StandAloneSince maps a peer to the time when its connection was first seen in state StandAlone.
	StandAloneSince map[string]time.Time
	// LinkDownSince is the start of the period in which at least one DRBD connection has been down; zero if
	// all are up. LinkDownOverdue is set once the period is longer than connecting normally takes.
	LinkDownSince   time.Time
	LinkDownOverdue bool
}

// SnapshotStatus is the latest satellite report about the snapshots of a resource on one node.
type SnapshotStatus struct {
	Definition, Node string
	// Fingerprint identifies the instruction to which the report refers.
	Fingerprint string
	Progress    Progress
	Problem     *v1.ApiCallRc
	// Snapshots lists the snapshots that the satellite knows about.
	Snapshots []link.SnapshotReport
}

// VolumeStatus is the reported state of one volume.
type VolumeStatus struct {
	Number       int
	DevicePath   string
	AllocatedKiB int64
	UsableKiB    int64
	DiskState    string
	// StorageFault says why the volume's storage is missing or dead, regardless of DiskState.
	StorageFault string
	// Deleted is set once the volume has been deleted on the node.
	Deleted bool
	// Trashed is set if the node has kept the storage of the deleted volume.
	Trashed bool
	// Copy is the progress of a block copy to the volume; nil if none is running.
	Copy *link.CopyReport
	// FileSystem is the file system found on a volume that was to be formatted.
	FileSystem string
	// Identity is the UUID that the volume must have in order to be adopted from LINSTOR.
	Identity string
	// StorageDestroyed is set once the storage of a replica that is becoming diskless has been destroyed.
	StorageDestroyed bool
	// Layers has one entry per layer and device, top layer first.
	Layers []LayerStatus
	// DRBD is the reported DRBD state of the volume; nil if there is none.
	DRBD *link.DRBDVolumeReport
	// LayerIDs holds identifiers that must be added to Resource.LayerIDs.
	LayerIDs map[string]string
}

// LayerStatus is the reported state of a volume at one layer.
type LayerStatus struct {
	Layer        v1.LayerType
	DevicePath   string
	BackingPath  string
	AllocatedKiB int64
	UsableKiB    int64
	DiskState    string
	// Suffix identifies the volume part that the entry describes; empty for the data device.
	Suffix string
	// Opened is set if a LUKS volume is unlocked.
	Opened bool
	// HostNQN is the name with which an NVMe initiator is connected.
	HostNQN string
}

// StorageKiB returns the reported size of the volume's backing storage, or 0 if none was reported.
func (v *VolumeStatus) StorageKiB() int64 {
	if v.UsableKiB == 0 {
		return 0
	}
	for _, l := range v.Layers {
		if l.Layer == v1.LayerTypeStorage && l.Suffix == "" && l.UsableKiB > 0 {
			return l.UsableKiB
		}
	}
	return v.UsableKiB
}

// Snapshot returns the report for the snapshot with the given SnapshotNode UUID. s may be nil.
func (s *SnapshotStatus) Snapshot(uuid string) (link.SnapshotReport, bool) {
	if s == nil {
		return link.SnapshotReport{}, false
	}
	for _, r := range s.Snapshots {
		if r.UUID == uuid {
			return r, true
		}
	}
	return link.SnapshotReport{}, false
}

// Volume returns the status of the volume with the given number. s may be nil.
func (s *ResourceStatus) Volume(number int) (VolumeStatus, bool) {
	if s == nil {
		return VolumeStatus{}, false
	}
	for _, v := range s.Volumes {
		if v.Number == number {
			return v, true
		}
	}
	return VolumeStatus{}, false
}

// Online reports whether a node's satellite is connected and has received its current instructions.
func (w *World) Online(node string) bool {
	st, ok := w.NodeStatus.Get(node)
	return ok && st.State == ConnOnline
}

// LiveStatus returns the status of a replica if it shows the present state. A node is online again before it has
// reported on all replicas, and until then they show the disks and connections from before its restart.
func (w *World) LiveStatus(definition, node string) (*ResourceStatus, bool) {
	st, ok := w.ResourceStatus.Get(definition, node)
	return st, ok && w.Online(node) && !st.PredatesRestart
}

// SnapshotLost reports whether a snapshot was taken on a node but is now missing from its storage.
func (w *World) SnapshotLost(s *SnapshotDefinition, n SnapshotNode) bool {
	if n.Created == nil || n.Deleting != nil {
		return false
	}
	st, _ := w.SnapshotStatus.Get(s.Definition, n.Node)
	rep, _ := st.Snapshot(n.UUID)
	return rep.Lost
}

// IsFull reports whether the pool's problem is that it has run out of space.
func (s *PoolStatus) IsFull() bool {
	return s.Problem != nil && s.Problem.RetCode.Number() == v1.FailNotEnoughFreeSpace.Number()
}

// HasFailingDisk reports whether SMART predicts the failure of one of the pool's disks.
func (s *PoolStatus) HasFailingDisk() bool {
	return slices.ContainsFunc(s.Disks, func(k v1.DiskHealth) bool { return k.State == v1.DiskFailing })
}
