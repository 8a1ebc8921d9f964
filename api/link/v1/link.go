// Package link defines the messages between the controller and the satellites. The messages are JSON over
// HTTP, and each side ignores unknown fields, so a satellite works with a controller that is one version
// older or newer. For the same reason, a JSON key stays unchanged when its Go field is renamed, so some keys
// differ from their field names.
//
// Invariant: messages are declarative. An instruction describes the desired state instead of an action
// ("create this"), and a report describes the observed state. Lost and repeated messages are therefore
// harmless.
package link

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Protocol versions. A change that an older peer cannot ignore increments Version. Each side supports
// MinVersion through Version.
const (
	Version    = 2
	MinVersion = 2
)

// Paths of the satellite's HTTP server.
const (
	PathHello    = "/link/hello"
	PathApply    = "/link/apply"
	PathWatch    = "/link/watch"
	PathPing     = "/link/ping"
	PathPlan     = "/link/plan"
	PathPhysical = "/link/physical"
	PathInspect  = "/link/inspect"
	PathLogLevel = "/link/log-level"
	PathSnapshot = "/link/snapshot"
)

// Default ports of a satellite.
const (
	PortPlain = 3366
	PortTLS   = 3367
)

// Fence identifies the controller that sends a message. A satellite rejects an epoch that is lower than one
// it has already seen from the same cluster, so that a former leader cannot change anything.
type Fence struct {
	Cluster string `json:"cluster"`
	// Controller is the identity of the controller process.
	Controller string `json:"controller"`
	Epoch      uint64 `json:"epoch"`
}

// Hello opens a session.
type Hello struct {
	Fence      Fence  `json:"fence"`
	Version    int    `json:"version"`
	MinVersion int    `json:"min_version"`
	Program    string `json:"program"`
	Node       string `json:"node"`
	NodeUUID   string `json:"node_uuid"`
}

// Welcome is the satellite's response to Hello.
type Welcome struct {
	// Version is the protocol version of the session, which is the highest that both sides support.
	Version int    `json:"version"`
	Program string `json:"program"`
	// Session identifies this run of the satellite. It changes when the satellite restarts.
	Session string `json:"session"`
	// SetNumber is the number of the Set that the satellite holds, or 0 if it holds none.
	SetNumber            uint64              `json:"have"`
	Uname                string              `json:"uname"`
	OS                   string              `json:"os"`
	Providers            []v1.ProviderKind   `json:"providers"`
	Layers               []v1.LayerType      `json:"layers"`
	UnsupportedProviders map[string][]string `json:"unsupported_providers,omitempty"`
	UnsupportedLayers    map[string][]string `json:"unsupported_layers,omitempty"`
	Warnings             []string            `json:"warnings,omitempty"`
	// RecordCluster is the cluster of the resource records that the node holds, or empty if it holds none.
	RecordCluster string `json:"record_cluster,omitempty"`
	// CanCopy reports that the satellite supports Volume.Copy. An older satellite would create an empty volume.
	CanCopy bool `json:"can_copy,omitempty"`
	// CanRotate reports that the satellite supports Claim.Endorsements.
	CanRotate bool `json:"can_rotate,omitempty"`
	// CanTrackWrites reports that the satellite supports DRBDVolume.Day0Bitmap, and that its host allows that.
	CanTrackWrites bool `json:"can_track_writes,omitempty"`
	// CanWriteBack reports that the satellite writes back the caches of a volume before it takes a snapshot.
	CanWriteBack bool `json:"can_write_back,omitempty"`
	// CanSwitchTLS reports that the satellite supports DRBD.SwitchTLS.
	CanSwitchTLS bool `json:"can_switch_tls,omitempty"`
	// ReplicationKey is the public key (PKIX) for NodeTLS.Certificate.
	ReplicationKey []byte `json:"replication_key,omitempty"`
	// Stamp is the Stamp of the last set that the satellite has accepted, even before a restart.
	Stamp string `json:"stamp,omitempty"`
	// Plain is set on the controller's side if the connection does not use TLS.
	Plain bool `json:"-"`
	// HashAlgorithms lists the hash algorithms of the host's kernel that DRBD can use for online verification.
	HashAlgorithms []string `json:"crypto,omitempty"`
	// Versions holds, by name, the versions of the kernel modules and tools that matter to the controller:
	// "drbd" and "drbd-utils".
	Versions map[string]string `json:"versions,omitempty"`
	// MinXFSKiB is the size below which the host's mkfs.xfs is known to refuse a device, or 0.
	MinXFSKiB int64 `json:"min_xfs_kib,omitempty"`
	// Running lists the DRBD resources in the host's kernel, including resources that Holdfast did not
	// create.
	Running []DRBDRunning `json:"running,omitempty"`
}

// DRBDRunning is a running DRBD resource with the minor numbers and ports that it occupies on its host.
type DRBDRunning struct {
	Name   string `json:"name"`
	Minors []int  `json:"minors,omitempty"`
	Ports  []int  `json:"ports,omitempty"`
}

// Set is the desired state of a node: either the complete state (Full), or the difference from the earlier
// Set whose Number is Base.
type Set struct {
	Fence Fence  `json:"fence"`
	Full  bool   `json:"full,omitempty"`
	Base  uint64 `json:"base"`
	// Stamp is the controller's signed statement of the database revision from which the set is derived. The
	// satellite only stores it, and returns it as proof to later controllers.
	Stamp string `json:"stamp,omitempty"`
	// Number is the number of the set that results from this message.
	Number    uint64     `json:"number"`
	Pools     []Pool     `json:"pools,omitempty"`
	Resources []Resource `json:"resources,omitempty"`
	// StallTimeoutMS is how long a command may make no progress, or 0 for the satellite's default. Every set has it.
	StallTimeoutMS int64 `json:"stall_timeout_ms,omitempty"`
	// Services and Files replace the node's gateway targets and external files. In a difference, they are nil
	// if they have not changed. They contain secrets, and are never saved with the rest of the set.
	Services *ServicesRequest `json:"services,omitempty"`
	Files    *FilesRequest    `json:"files,omitempty"`
	// ForgetPools and ForgetResources list the objects that the controller no longer has a record of. The
	// satellite stops reconciling them and does not touch their devices.
	ForgetPools     []string `json:"forget_pools,omitempty"`
	ForgetResources []string `json:"forget_resources,omitempty"`
	// Records holds the node's records or, in a difference, the records that have changed. Its cluster is that of
	// Fence.
	Records map[string]Record `json:"records,omitempty"`
}

// SetResponse is the response to a Set.
type SetResponse struct {
	Number uint64 `json:"number"`
}

// KeyExternalLocking is the property of a pool that must be locked with lvmlockd.
const KeyExternalLocking = "StorDriver/internal/ExternalLocking"

// Pool is a storage pool of the node.
type Pool struct {
	Name    string            `json:"name"`
	Kind    v1.ProviderKind   `json:"kind"`
	Backing string            `json:"backing,omitempty"`
	Props   map[string]string `json:"props,omitempty"`
	// Remote is the service that hosts the pool's volumes. It is nil for local storage, and until the
	// cluster's master passphrase has been entered. It is never written to disk.
	Remote *Remote `json:"remote,omitempty"`
	// Trash lists the deleted replicas that have storage in the pool, oldest first.
	Trash []TrashDisk `json:"trash,omitempty"`
}

// Resource is the instruction for a replica that the node should have or, if Delete is set, should delete.
type Resource struct {
	Name string `json:"name"`
	UUID string `json:"uuid"`
	// Fingerprint identifies this instruction. Reports echo it.
	Fingerprint string         `json:"fingerprint"`
	Stack       []v1.LayerType `json:"stack"`
	Diskless    bool           `json:"diskless,omitempty"`
	// Group is the resource group, whose own trash is purged first if the replica needs space. It is not part of the
	// fingerprint.
	Group string `json:"group,omitempty"`
	// Inactive replicas keep their storage but have no usable device.
	Inactive bool `json:"inactive,omitempty"`
	// Delete is the grant to destroy the replica's volumes.
	Delete  bool              `json:"delete,omitempty"`
	Props   map[string]string `json:"props,omitempty"`
	Volumes []Volume          `json:"volumes,omitempty"`
	// DRBD is set if the stack contains the DRBD layer.
	DRBD *DRBD `json:"drbd,omitempty"`
	// NVMe is set if the stack contains the NVMe layer.
	NVMe *NVMe `json:"nvme,omitempty"`
	// LayerIDs holds the identifiers of adopted devices; see VolumeReport.LayerIDs.
	LayerIDs map[string]string `json:"layer_ids,omitempty"`
	// Snapshots lists the resource's snapshots that are stored on this node. Only an instruction named by
	// SnapshotsOf has snapshots, and such an instruction contains nothing else.
	Snapshots []Snapshot `json:"snapshots,omitempty"`
}

// IsInitiator reports whether the replica uses the storage of another node, the NVMe target.
func (r *Resource) IsInitiator() bool { return r.NVMe != nil && r.NVMe.Initiator }

// NVMe describes a replica's role in NVMe over Fabrics.
type NVMe struct {
	// Subsystem is the NVMe qualified name that the target and its initiators share.
	Subsystem string `json:"subsystem"`
	// Initiator is true for nodes that use the target's device, and false for the target.
	Initiator bool `json:"initiator,omitempty"`
	// Transport is tcp, rdma or loop.
	Transport string `json:"transport"`
	Address   string `json:"address"`
	Port      int    `json:"port"`
	// Identity is the UUID of the resource definition. The target and its initiators share it, and it
	// distinguishes the resource from a later resource with the same name.
	Identity string `json:"identity,omitempty"`
	// TargetUnidentified is set for an initiator while its target is being taken over from LINSTOR. The UUIDs
	// of the namespaces are not known until then.
	TargetUnidentified bool `json:"target_unidentified,omitempty"`
	// Restrict makes a target admit only the host NQN that initiators derive from Identity, and Hosts: the names with
	// which they are connected, which differ for a connection that an earlier version has made.
	Restrict bool     `json:"restrict,omitempty"`
	Hosts    []string `json:"hosts,omitempty"`
}

// Volume is a volume of a replica.
type Volume struct {
	Number int    `json:"number"`
	UUID   string `json:"uuid"`
	Pool   string `json:"pool"`
	// SizeKiB is the required usable size at the top of the stack or, if Gross is set, the size of the
	// backing storage.
	SizeKiB int64 `json:"size_kib"`
	Gross   bool  `json:"gross,omitempty"`
	// Create is the grant to create the volume. It ends once the volume has been observed, so a volume that
	// disappears later is reported and never replaced with an empty volume. It is not part of the
	// fingerprint.
	Create bool `json:"create,omitempty"`
	// TakeOver is the grant to adopt devices that LINSTOR created and that have no ownership tag yet. The
	// devices are tagged and keep their data. The grant ends once the volume has been observed, and is not
	// part of the fingerprint.
	TakeOver bool `json:"take_over,omitempty"`
	// From is the snapshot from which the new volume is created, or nil for an empty volume. It applies only
	// together with Create, and is not part of the fingerprint.
	From *Origin `json:"from,omitempty"`
	// Copy replaces From while the data of the snapshot must be copied block by block.
	Copy *Copy `json:"copy,omitempty"`
	// Format is the grant to create the file system named by the property FileSystem/Type on the new volume.
	// It ends once a file system has been reported, and is not part of the fingerprint.
	Format bool `json:"format,omitempty"`
	// Delete is the grant to destroy the volume.
	Delete bool `json:"delete,omitempty"`
	// Stop precedes Delete: the node makes sure that no writer can open the device, or reports that it is in use.
	// It keeps the data. If the whole replica is stopped, it is also Inactive, which earlier versions understand.
	Stop bool `json:"stop,omitempty"`
	// Release asks the node to deactivate a volume in a shared pool so that another node can lock it. The
	// volume is neither created nor grown while Release is set.
	Release bool `json:"release,omitempty"`
	// Trash, together with Delete, requests that the storage is renamed instead of destroyed; see TrashName.
	Trash bool `json:"trash,omitempty"`
	// DataElsewhere, together with Delete, means that the volume's data remains on another node, the NVMe
	// target. Dirty data in a local cache must be written back to that node first.
	DataElsewhere bool `json:"elsewhere,omitempty"`
	// Drop is the grant to destroy the volume's storage and the layers below DRBD. The replica remains and
	// becomes diskless.
	Drop  bool              `json:"drop,omitempty"`
	Props map[string]string `json:"props,omitempty"`
	// Parts lists the volume's additional devices by suffix, such as ".meta" for external DRBD metadata or
	// ".cache" for a write cache.
	Parts []Part `json:"parts,omitempty"`
	// LUKS is set if the stack contains the LUKS layer.
	LUKS *LUKS `json:"luks,omitempty"`
}

// Part is an additional device of a volume. It is created and destroyed with the volume.
type Part struct {
	Suffix string `json:"suffix"`
	UUID   string `json:"uuid"`
	Pool   string `json:"pool"`
	// SizeKiB is the required size of the device. If it is 0, the layer chooses the size.
	SizeKiB int64             `json:"size_kib"`
	Props   map[string]string `json:"props,omitempty"`
}

// RandomPassphrasePrefix starts the passphrases that the controller generates, and no passphrase of a user. Because
// the passphrase itself tells its origin, that stays known through snapshots, backups and recovery.
const RandomPassphrasePrefix = "holdfast-random-256:"

// LUKS holds the encryption settings of a volume.
type LUKS struct {
	// Passphrase unlocks the volume. It is empty until the cluster's master passphrase has been entered. It
	// is never persisted, so it is also empty in an instruction that was saved to disk.
	Passphrase string `json:"passphrase,omitempty"`
	// Previous is the passphrase before the last change, if any.
	Previous string `json:"former,omitempty"`
	// ChangeToken changes whenever a passphrase changes or becomes known. It reveals nothing about the
	// passphrases.
	ChangeToken string `json:"mark,omitempty"`
	// Corrupt reports that the controller cannot decrypt the stored passphrase.
	Corrupt bool `json:"corrupt,omitempty"`
	// VolumeKey, if set, is the key with which a new container encrypts its data, in place of a random one. It is
	// never persisted.
	VolumeKey []byte `json:"volume_key,omitempty"`
	// ReportBlank has the node report BlankDigestID, and withhold the volume from the layers above.
	ReportBlank bool `json:"report_blank,omitempty"`
}

// BlankDigestID is the key in VolumeReport.LayerIDs for the digest of the first 4 KiB of a new, open container. It is
// equal on two nodes only if zeros on their storage decrypt to the same data.
const BlankDigestID = "luks-blank"

// WithoutSecrets returns the settings that may be stored, and be part of a fingerprint.
func (l *LUKS) WithoutSecrets() *LUKS {
	return &LUKS{ChangeToken: l.ChangeToken, Corrupt: l.Corrupt, ReportBlank: l.ReportBlank}
}

// Report is one line of the watch stream. Each report describes the latest state; older reports may be lost.
type Report struct {
	// Heartbeat marks a line that carries no other data.
	Heartbeat bool             `json:"heartbeat,omitempty"`
	Session   string           `json:"session,omitempty"`
	Number    uint64           `json:"number,omitempty"`
	Pools     []PoolReport     `json:"pools,omitempty"`
	Resources []ResourceReport `json:"resources,omitempty"`
	// Services and Files are the observed state for Set.Services and Set.Files, or nil if there is no update.
	Services *ServicesResponse `json:"services,omitempty"`
	Files    *FilesResponse    `json:"files,omitempty"`
	// Errors lists unexpected failures. Each failure is reported once.
	Errors []ErrorReport `json:"errors,omitempty"`
}

// ErrorReport describes an unexpected failure on a node. It contains no secrets.
type ErrorReport struct {
	ID string `json:"id"`
	// TimeMS is the time of the failure in Unix milliseconds.
	TimeMS    int64  `json:"time_ms"`
	Version   string `json:"version,omitempty"`
	Operation string `json:"operation,omitempty"`
	// Resource is the affected resource. It is empty if the failure concerns the node.
	Resource   string `json:"resource,omitempty"`
	Message    string `json:"message"`
	Cause      string `json:"cause,omitempty"`
	Correction string `json:"correction,omitempty"`
	Details    string `json:"details,omitempty"`
}

// PoolReport is the observed state of a pool.
type PoolReport struct {
	Name           string  `json:"name"`
	FreeKiB        int64   `json:"free_kib"`
	TotalKiB       int64   `json:"total_kib"`
	DataPercent    float64 `json:"data_percent"`
	MetaPercent    float64 `json:"meta_percent"`
	GranularityKiB int64   `json:"granularity_kib,omitempty"`
	MinIOSizeBytes int64   `json:"min_io_size_bytes,omitempty"`
	// ChunkKiB is the unit in which a thin pool allocates and frees space, or 0 if that is GranularityKiB.
	ChunkKiB int64 `json:"chunk_kib,omitempty"`
	// Identity identifies the pool's backing storage: a mount point or the UUID of a volume group.
	Identity string `json:"identity,omitempty"`
	// FullCopyReason explains why a snapshot in this pool requires a slow copy of all data. It is empty if
	// snapshots share blocks with their volume.
	FullCopyReason string `json:"copies_whole,omitempty"`
	// Trash describes the disks of Pool.Trash. FreeKiB and DataPercent count their space as free.
	Trash []TrashReport `json:"trash,omitempty"`
	// Orphans lists at most MaxOrphans volumes in the pool for which the node has no instruction.
	Orphans []Orphan `json:"orphans,omitempty"`
	// Unzeroed is set for a thin pool in which blocks that were never written may hold old data.
	Unzeroed bool `json:"unzeroed,omitempty"`
	// Disks is the health of the pool's disks, as far as it has been checked.
	Disks []v1.DiskHealth `json:"disks,omitempty"`
	// Degraded is set if the pool works but has lost redundancy. It describes the correction.
	Degraded string `json:"degraded,omitempty"`
	// LeftoverResources lists the resources that have volumes in the pool but no instruction on this node.
	LeftoverResources []string      `json:"leftovers,omitempty"`
	Problem           *v1.ApiCallRc `json:"problem,omitempty"`
}

// ResourceReport is the observed state of a replica.
type ResourceReport struct {
	Name        string `json:"name"`
	Fingerprint string `json:"fingerprint"`
	// Progress is "working", "ready", "failed" or "gone".
	Progress string `json:"progress"`
	Activity string `json:"doing,omitempty"`
	// Waiting means that a "working" replica has no steps to run until something else happens.
	Waiting bool           `json:"waiting,omitempty"`
	Problem *v1.ApiCallRc  `json:"problem,omitempty"`
	InUse   *bool          `json:"in_use,omitempty"`
	Volumes []VolumeReport `json:"volumes,omitempty"`
	DRBD    *DRBDReport    `json:"drbd,omitempty"`
	// LinkDir is the directory that has a link to each volume's device, named by its number; empty if there is none.
	LinkDir string `json:"link_dir,omitempty"`
	// MountProblem says why a volume that belongs on a directory of the node is not mounted, or has not grown.
	MountProblem string `json:"mount_problem,omitempty"`
	// FilledKiB has the volumes whose file system the satellite grows, by number. Its values are the sizes of the
	// devices that the file systems are known to fill.
	FilledKiB map[int]int64 `json:"filled_kib,omitempty"`
	// Snapshots holds the state of the instruction's snapshots.
	Snapshots []SnapshotReport `json:"snapshots,omitempty"`
}

// VolumeReport is the observed state of a volume.
type VolumeReport struct {
	Number int `json:"number"`
	// DevicePath is the device of the top layer. It is empty while only lower layers are up.
	DevicePath   string `json:"device_path,omitempty"`
	AllocatedKiB int64  `json:"allocated_kib"`
	UsableKiB    int64  `json:"usable_kib"`
	DiskState    string `json:"disk_state,omitempty"`
	Deleted      bool   `json:"gone,omitempty"`
	// FileSystem is the file system that was found or created if Volume.Format is set. It is empty otherwise.
	FileSystem string `json:"file_system,omitempty"`
	// Copy is the progress of Volume.Copy, once it has started.
	Copy *CopyReport `json:"copy,omitempty"`
	// Identity is the UUID that the volume must have to be adopted from LINSTOR, because a layer's device
	// already carries that UUID. It is empty if there is no such device.
	Identity string `json:"identity,omitempty"`
	// StorageFault says why the volume's storage is missing or dead. DRBD notices that only when it accesses the
	// disk, so DiskState may still be UpToDate.
	StorageFault string `json:"storage_fault,omitempty"`
	// Trashed reports that all storage of the deleted volume exists under its TrashName.
	Trashed bool `json:"trashed,omitempty"`
	// Dropped reports that the storage has been destroyed, as Volume.Drop allows.
	Dropped bool          `json:"dropped,omitempty"`
	Layers  []LayerReport `json:"layers,omitempty"`
	// DRBD is set if the stack contains the DRBD layer.
	DRBD *DRBDVolumeReport `json:"drbd,omitempty"`
	// LayerIDs holds random identifiers that LINSTOR's devices carry and that cannot be changed while they are
	// in use, under keys that the layers choose. The takeover continues once Resource.LayerIDs contains them.
	// It also holds BlankDigestID.
	LayerIDs map[string]string `json:"layer_ids,omitempty"`
}

// LayerReport is the observed state of one layer of a volume. Layers are listed top first.
type LayerReport struct {
	Layer        v1.LayerType `json:"layer"`
	DevicePath   string       `json:"device_path,omitempty"`
	BackingPath  string       `json:"backing_path,omitempty"`
	AllocatedKiB int64        `json:"allocated_kib"`
	UsableKiB    int64        `json:"usable_kib"`
	DiskState    string       `json:"disk_state,omitempty"`
	// Suffix is the suffix of the part that the report describes. It is empty for the data device.
	Suffix string `json:"suffix,omitempty"`
	// Opened reports that a LUKS volume is unlocked.
	Opened bool `json:"opened,omitempty"`
	// HostNQN is the name with which an NVMe initiator is connected.
	HostNQN string `json:"host_nqn,omitempty"`
}

// PlanRequest asks which steps the satellite would run for the set. It changes nothing.
type PlanRequest struct {
	Set Set `json:"set"`
	// Observe, if set, asks for the state of a resource according to a new scan instead.
	Observe *ObserveRequest `json:"observe,omitempty"`
}

// ObserveRequest asks for the present state of a replica, before data is destroyed.
type ObserveRequest struct {
	Resource string `json:"resource"`
	// FindUsers also searches for users that scans do not show. That opens the devices exclusively for a moment.
	FindUsers bool `json:"find_users,omitempty"`
}

// Observation is the response to an ObserveRequest.
type Observation struct {
	// Use says how the replica is in use. It is empty if no user was found.
	Use string `json:"use,omitempty"`
	// StorageProblem says why the replica's storage is not known to work. It is empty if it works.
	StorageProblem string `json:"storage_problem,omitempty"`
}

// PlanResponse is the response to a PlanRequest.
type PlanResponse struct {
	Steps       []PlanStep  `json:"steps"`
	Observation Observation `json:"observation,omitzero"`
}

// PlanStep is one step that the satellite would execute.
type PlanStep struct {
	Resource    string        `json:"resource"`
	Volume      int           `json:"volume"`
	Layer       v1.LayerType  `json:"layer"`
	Command     string        `json:"command"`
	Reason      string        `json:"why"`
	Effect      string        `json:"effect"`
	Destructive bool          `json:"destructive,omitempty"`
	Problem     *v1.ApiCallRc `json:"problem,omitempty"`
}

// PhysicalDevice is an unused block device of a node.
type PhysicalDevice struct {
	Device     string `json:"device"`
	SizeBytes  int64  `json:"size_bytes"`
	Rotational bool   `json:"rotational"`
	Model      string `json:"model,omitempty"`
	Serial     string `json:"serial,omitempty"`
	WWN        string `json:"wwn,omitempty"`
}

// PhysicalRequest lists unused devices or, if Create is set, creates a pool from devices.
type PhysicalRequest struct {
	Fence  Fence                     `json:"fence"`
	Create *v1.PhysicalStorageCreate `json:"create,omitempty"`
	// DryRun asks for the steps without running them.
	DryRun bool `json:"plan,omitempty"`
}

// PhysicalResponse is the response to a PhysicalRequest.
type PhysicalResponse struct {
	Devices []PhysicalDevice `json:"devices,omitempty"`
	// Backing is the StorDriver/StorPoolName of the created pool.
	Backing string     `json:"backing,omitempty"`
	Steps   []PlanStep `json:"steps,omitempty"`
}

// ErrorResponse is the body of every response whose status is not 200. It carries the error in the format of
// the REST API.
type ErrorResponse struct {
	Problem v1.ApiCallRc `json:"problem"`
	// State is the connection state that the error implies, such as OTHER_CONTROLLER.
	State string `json:"state,omitempty"`
	// NeedFull asks for a full set because the base did not match.
	NeedFull bool `json:"need_full,omitempty"`
	// Superseded reports that the satellite has already accepted a newer controller of the same cluster.
	Superseded bool `json:"older,omitempty"`
	// Stamp is the proof for Superseded; see Welcome.Stamp.
	Stamp string `json:"stamp,omitempty"`
}
