package model

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Definition is a resource definition: the part of a resource that is the same on every node.
type Definition struct {
	Name string
	// ExternalName is the free-form name from which Name was derived; empty if there is none.
	ExternalName string `json:",omitempty"`
	UUID         string
	// Group is the name of the resource group.
	Group string
	Props map[string]string `json:",omitempty"`
	// Stack is the layer stack for new replicas, top layer first; empty if none was specified.
	Stack   []v1.LayerType     `json:",omitempty"`
	Volumes []VolumeDefinition `json:",omitempty"`
	DRBD    DRBDDefinition     `json:",omitzero"`
	// Deleting is when deletion was requested; nil if the definition is not being deleted.
	Deleting *time.Time `json:",omitempty"`
	// Clone is set if the resource was created as a clone of another resource; nil otherwise.
	Clone *Clone `json:",omitempty"`
	// Rollback is the snapshot rollback in progress; nil if there is none. The definition counts as being
	// deleted until the rollback has removed the old replicas.
	Rollback *Rollback `json:",omitempty"`
	// RestoredFrom is the Sources of the last backup that was restored into the resource; see SnapshotDefinition.
	RestoredFrom []string `json:",omitempty"`
	// CopiedFrom lists the replicas of other resources whose data the resource has started with, also indirectly.
	CopiedFrom []CopySource `json:",omitempty"`
	// BackupOverdue is set while the newest intact backup is older than the resource's RPO.
	BackupOverdue bool `json:",omitempty"`
	// AutoSnapshotFailure is set while automatic snapshots are failing; nil otherwise.
	AutoSnapshotFailure *AutoSnapshotFailure `json:",omitempty"`
	// DataLost is when the last diskful replica was removed. It is nil if the resource has a diskful replica
	// or has never had one.
	DataLost *time.Time `json:",omitempty"`
	// Truncated is set if a user has deleted all replicas at once, so that their absence is not a problem.
	Truncated bool `json:",omitempty"`
	// Scrubs is nil if the resource has never been scrubbed.
	Scrubs *Scrubs `json:",omitempty"`
	// Moves is nil unless disks are being moved or rebuilt.
	Moves *MovePlan `json:",omitempty"`
	// ReplicaCount is the number of diskful replicas that a user has requested; 0 if the group's place count applies.
	ReplicaCount int `json:",omitempty"`
	// BalanceOnce is set until balancing has tried to move a disk of a clone or a restored resource to an emptier pool.
	BalanceOnce bool `json:",omitempty"`
	// UnmetNeed is set while a disk should be added or removed in the background, but cannot be.
	UnmetNeed *UnmetNeed `json:",omitempty"`
}

// AutoSnapshotFailure describes consecutive automatic snapshots that could not be taken.
type AutoSnapshotFailure struct {
	// Since is when the first snapshot failed.
	Since time.Time
	// Reason is why the first snapshot failed.
	Reason string
}

// Rollback is the state of a rollback to a snapshot. A rollback deletes the replicas and creates new replicas
// from the snapshot.
type Rollback struct {
	// Operation is the ID of the operation, which runs as long as the rollback exists.
	Operation string `json:",omitempty"`
	// Snapshot is the name of the snapshot to roll back to.
	Snapshot string
	// SafetySnapshot is the name of the snapshot that preserves the data from before the rollback. It is
	// deleted once the new replicas exist.
	SafetySnapshot string `json:",omitempty"`
	// Stopping is set while the nodes remove the devices of the old replicas, which are not marked as deleted yet.
	Stopping bool `json:",omitempty"`
	// MissingReplicas lists the former replicas that have not been replaced yet.
	MissingReplicas []Resource `json:",omitempty"`
	// RestoredUUIDs lists the UUIDs of the replicas created from the snapshot. Only these replicas prove that
	// the rollback has taken effect.
	RestoredUUIDs []string `json:",omitempty"`
	// BlockedReason is why the missing replicas cannot be created now; the controller retries. It is empty if
	// nothing blocks them.
	BlockedReason string `json:",omitempty"`
}

// MissingDisks returns the nodes on which a rollback has yet to create a disk again. r may be nil.
func (r *Rollback) MissingDisks() (nodes []string) {
	if r == nil {
		return nil
	}
	for _, missing := range r.MissingReplicas {
		if missing.Diskless == Diskful {
			nodes = append(nodes, missing.Node)
		}
	}
	return nodes
}

// Clone describes the source and the progress of a cloned resource.
type Clone struct {
	// Operation is the ID of the operation that creates the clone.
	Operation string `json:",omitempty"`
	// Source is the name of the resource definition that was cloned.
	Source string
	// Snapshot is the snapshot of the source from which the volumes are created. It is empty once all volumes
	// exist.
	Snapshot string `json:",omitempty"`
	// Copying is set once the snapshot has been taken and the replicas are being created.
	Copying bool `json:",omitempty"`
	// BlockCopy is set if the replicas do not share the blocks of the snapshot.
	BlockCopy bool `json:",omitempty"`
	// Failed is set if no remaining replica can receive the data.
	Failed bool `json:",omitempty"`
}

// DRBDDefinition holds the DRBD settings that all replicas of a resource share.
type DRBDDefinition struct {
	// PeerSlots is the number of bitmap slots for new metadata; 0 selects the default.
	PeerSlots int `json:",omitempty"`
	// Port is the resource's preferred TCP port; 0 if there is none. See ReplicaDRBD.Ports for the port that
	// a replica uses.
	Port int `json:",omitempty"`
	// Secret is the shared secret with which the peers authenticate each other.
	Secret string `json:",omitempty"`
	// Transport is the DRBD transport type; empty selects the default.
	Transport string `json:",omitempty"`
	// FormerPeers lists deleted replicas that may still occupy a slot in DRBD's metadata.
	FormerPeers []FormerPeer `json:",omitempty"`
	// RetiredPorts lists ports that no replica uses anymore, but that a node may still have as a peer's address.
	RetiredPorts []NodePort `json:",omitempty"`
	// TLSSwitch is nil unless a connection is being closed to turn TLS on or off.
	TLSSwitch *TLSSwitch `json:",omitempty"`
}

// FormerPeer is a deleted replica that all diskful nodes must forget (drbdsetup forget-peer). Until they do,
// DRBD counts it as a missing voter.
//
// The nodes forget the peer in two passes. During the first pass, a node that still knows the peer can
// reintroduce it to nodes that have already forgotten it. The second pass removes it from those nodes again.
type FormerPeer struct {
	// NodeID is the DRBD node ID that the replica had.
	NodeID int
	// Sequence identifies the current request to forget the peer.
	Sequence int64
	// SecondPass is set for the second request, which is sent after all nodes have completed the first.
	SecondPass bool `json:",omitempty"`
	// HadDisk is set if the replica was ever diskful. Its peers may then have a bitmap for it, which is not
	// valid for any other replica.
	HadDisk bool `json:",omitempty"`
}

// NodePort is a TCP port on a node.
type NodePort struct {
	Node string
	Port int
}

// VolumeDefinition is one volume of a resource definition.
type VolumeDefinition struct {
	Number int
	UUID   string
	// SizeKiB is the usable size, or the size of the backing volume if Gross is set.
	SizeKiB int64
	Props   map[string]string `json:",omitempty"`
	Gross   bool              `json:",omitempty"`
	// MinSizeKiB is a lower bound for the usable size. It is set if the data comes from a device that was
	// larger than SizeKiB, and never together with Gross.
	MinSizeKiB int64 `json:",omitempty"`
	// Encrypted is set if the volume must be encrypted with LUKS.
	Encrypted bool `json:",omitempty"`
	// Minor is the DRBD minor number, or -1 if the layer stack has no DRBD.
	Minor int
	// Deleting is when deletion was requested; nil if the volume is not being deleted.
	Deleting *time.Time `json:",omitempty"`
	// Stopping is set while the deletion waits for the nodes to remove their devices, and has destroyed nothing.
	Stopping bool `json:",omitempty"`
	// Export is what a gateway target has dropped for the deletion, and gets back if that is canceled.
	Export *TargetVolume `json:",omitempty"`
	// Initialized is set once a replica has held the volume's first DRBD data generation.
	Initialized bool `json:",omitempty"`
	// StartsBlank is set if the volume's first replica got no data from a snapshot or an existing device. SourceLost is
	// set once that replica has been given up. Both last until the volume is initialized.
	StartsBlank bool `json:",omitempty"`
	SourceLost  bool `json:",omitempty"`
	// Resize is the resize in progress; nil if there is none.
	Resize *Resize `json:",omitempty"`
	// BitmapBlockKiB is the amount of data that one bit of DRBD's bitmap covers; 0 selects the default. It
	// determines where the data ends, so it is fixed while a replica has a disk.
	BitmapBlockKiB int `json:",omitempty"`
}

// RequiredKiB returns the size with which the nodes create the volume.
func (v VolumeDefinition) RequiredKiB() int64 { return max(v.SizeKiB, v.MinSizeKiB) }

// Resize is the state of a volume resize, which the nodes perform in coordinated steps.
type Resize struct {
	// FromKiB is the size before the resize.
	FromKiB int64
	// Step is the current step.
	Step link.GrowStep `json:",omitempty"`
	// NetKiB is the size at which the DRBD device is held until the last step; 0 if it is not known yet.
	NetKiB int64 `json:",omitempty"`
	// PreviousEndKiB is the previous size of the largest device below DRBD. No data was ever written beyond
	// this offset. It is 0 if unknown.
	PreviousEndKiB int64 `json:",omitempty"`
	// DiskUUIDs lists the UUIDs of the diskful volumes that existed when the step that zeroes the new space
	// started. If the set of disks changes after that, the resize restarts from the first step.
	DiskUUIDs []string `json:",omitempty"`
	// Coordinator is the node that performs the steps that run once for the whole resource; empty if there is
	// none.
	Coordinator string `json:",omitempty"`
}

// Volume returns the volume definition with the given number.
func (d *Definition) Volume(number int) (VolumeDefinition, bool) {
	for _, v := range d.Volumes {
		if v.Number == number {
			return v, true
		}
	}
	return VolumeDefinition{}, false
}

// Resource is a replica: an instance of a resource definition on one node.
type Resource struct {
	// Definition and Node are the names of the resource definition and of the node.
	Definition string
	Node       string
	UUID       string
	Props      map[string]string `json:",omitempty"`
	// Stack is the replica's layer stack, top layer first.
	Stack []v1.LayerType
	// Diskless is the kind of diskless replica, or Diskful if the replica has its own storage.
	Diskless DisklessKind `json:",omitempty"`
	// Inactive is set for a deactivated replica, which keeps its storage but provides no device.
	Inactive bool `json:",omitempty"`
	// RanAlone means that this was the last active disk with current data, and that none has caught up with it since.
	// If it is unknown which of two disks that was, both have the flag.
	RanAlone bool `json:",omitempty"`
	// MayIgnoreQuorum is set from when the node may have been told to run the disk without quorum until it has
	// confirmed another setting.
	MayIgnoreQuorum bool `json:",omitempty"`
	// MayHaveUnseenWrites is set if the disk could be written on its offline node when it, or a vote that it relied
	// on, was taken out of service. It is cleared when the disk runs again under its satellite.
	MayHaveUnseenWrites bool `json:",omitempty"`
	// CurrentUntil is when the replica was last made inactive before it had fallen behind a disk that RanAlone.
	CurrentUntil time.Time `json:",omitzero"`
	Volumes      []Volume  `json:",omitempty"`
	// Deleting is when deletion was requested; nil if the replica is not being deleted.
	Deleting *time.Time `json:",omitempty"`
	// Stopping is set while the deletion waits for the nodes to remove their devices, and has destroyed nothing here.
	Stopping bool `json:",omitempty"`
	// StopCount counts how often the replica or one of its volumes was stopped, for the same purpose as DeletionCount.
	StopCount int `json:",omitempty"`
	// Trash is the ID of the TrashEntry that keeps the storage of a replica that is being deleted, if any.
	Trash string `json:",omitempty"`
	// BorrowedSharedSpace is set if the replica uses volumes that a replica on another node owns. It is the name of
	// the shared space that holds these volumes. It is empty for a replica that owns its storage. See package
	// sharedpool.
	BorrowedSharedSpace string `json:",omitempty"`
	// EBSInitiator is set if the replica attaches the volumes that were created by the replica on an EBS
	// target node.
	EBSInitiator bool `json:",omitempty"`
	// Surplus is set if a tiebreaker is being deleted because it is no longer needed, not by request.
	Surplus bool `json:",omitempty"`
	// HasLoweredCount is set if the request for the deletion has lowered Definition.ReplicaCount by one.
	HasLoweredCount bool `json:",omitempty"`
	// DeletionCount counts how often deletion was requested. A deletion can be canceled and requested again;
	// the count keeps a report about the earlier deletion from being mistaken for a report about the current
	// one.
	DeletionCount int `json:",omitempty"`
	// DiskRemovalCount counts how often the removal of the disk was started, for the same purpose as
	// DeletionCount.
	DiskRemovalCount int `json:",omitempty"`
	// Created is when the satellite first reported the replica; nil until then.
	Created *time.Time `json:",omitempty"`
	// DRBD holds the replica's DRBD settings; nil if the layer stack has no DRBD.
	DRBD *ReplicaDRBD `json:",omitempty"`
	// Toggle is the phase of a change between diskful and diskless; ToggleNone if no change is in progress.
	Toggle Toggle `json:",omitempty"`
	// ToggleTo is the kind of diskless replica that results from removing the disk. It is empty for an
	// ordinary diskless replica, and if no disk is being removed.
	ToggleTo DisklessKind `json:",omitempty"`
	// MayHaveFormerDisk is set while the replica is about to get a disk after the removal of its previous
	// disk was canceled halfway. The previous disk may then still exist with its data.
	MayHaveFormerDisk bool `json:",omitempty"`
	// WantedSnapshots lists the UUIDs of the snapshots that have yet to be copied to this replica's node.
	WantedSnapshots []string `json:",omitempty"`
	// HostNQN is the name with which an NVMe initiator is connected; empty if its satellite has not reported one.
	HostNQN string `json:",omitempty"`
	// LayerIDs holds the identifiers of devices that were taken over from LINSTOR; see link.VolumeReport.
	LayerIDs map[string]string `json:",omitempty"`
}

// ReplicaDRBD holds the DRBD settings and the pending DRBD repair actions of one replica.
type ReplicaDRBD struct {
	// NodeID is the DRBD node ID, which is unique among the replicas of the resource.
	NodeID int
	// Ports lists the TCP ports allocated to the replica on its node. Only the first port is used.
	Ports []int `json:",omitempty"`
	// PeerSlots is the number of bitmap slots with which the replica's metadata is created.
	PeerSlots int
	// Client is set for a diskless replica that has no quorum vote.
	Client bool `json:",omitempty"`
	// VoteWithheld is set while the rules treat the replica as a Client, to keep ties decidable or while it joins.
	VoteWithheld bool `json:",omitempty"`
	// Membership is the persistent state that determines which peers may connect to the replica.
	Membership Membership `json:",omitzero"`
	// InitialSync is set until a disk that was added to several others has all the data.
	InitialSync InitialSync `json:",omitzero"`
	// UnreliablePeers is that of link.DRBD.
	UnreliablePeers []int `json:",omitempty"`
	// Isolate and Readmit list the nodes for the fields of link.DRBD.
	Isolate []string `json:",omitempty"`
	Readmit []string `json:",omitempty"`
	// IsOvertaken is that of link.DRBD.
	IsOvertaken bool `json:",omitempty"`
	// WasOvertakenWhileExcluded remembers a takeover for the peers, which forget a replica that is being deleted. It
	// matters if the deletion is canceled, and ends when the node may return.
	WasOvertakenWhileExcluded bool `json:",omitempty"`
	// Arbitration is that of link.DRBD.
	Arbitration link.Arbitration `json:",omitempty"`
	// Reconnect lists the peers to reconnect to after DRBD has dropped the connection. Discard lists the
	// peers in whose favor the replica discards its own data when it reconnects. A peer is removed from both
	// lists once it is connected.
	Reconnect []string `json:",omitempty"`
	Discard   []string `json:",omitempty"`
	// RetractDiscard lists the peers for which a discard did not take effect and must be canceled. Otherwise
	// DRBD might keep the discard-my-data flag and apply it as soon as it reaches the peer.
	RetractDiscard []string `json:",omitempty"`
	// Restart requests that a diskless replica is taken down and brought up again. DRBD then forgets the
	// newest data generation that the replica has seen, so the replica can connect to peers with older data.
	Restart bool `json:",omitempty"`
	// MarkUpToDate requests that the replica declares its data UpToDate. It is used if all replicas have the
	// same data and all are Outdated.
	MarkUpToDate bool `json:",omitempty"`
	// RepairRequested is when the actions above were requested, so that a request without effect can expire.
	// It is nil if no action is pending.
	RepairRequested *time.Time `json:",omitempty"`
	// Attempts counts the unsuccessful reconnect attempts by peer.
	Attempts map[string]ReconnectAttempts `json:",omitempty"`
	// PendingDiscard is a request to discard the replica's data that waits until a snapshot has preserved the
	// data; nil if there is none.
	PendingDiscard *PendingDiscard `json:",omitempty"`
}

// ReconnectAttempts counts how often two nodes were reconnected while their state did not change.
type ReconnectAttempts struct {
	// StateKey identifies the state of the two nodes during the attempts.
	StateKey string
	// Count is the number of attempts, and Last is the time of the latest attempt.
	Count int
	Last  time.Time
}

// PendingDiscard is a request to take a snapshot of a replica and then replace its data with that of its
// peers.
type PendingDiscard struct {
	// Survivors lists the nodes whose data replaces the replica's data. They all have the same data.
	Survivors []string
	// Snapshot is the name of the snapshot that preserves the discarded data.
	Snapshot string
	// Requested is when the discard was requested.
	Requested time.Time
	// Modified is set if the replica was in use after the snapshot was taken. The snapshot does not contain
	// those writes, so the discard is not executed.
	Modified bool `json:",omitempty"`
}

// Toggle is the phase of a change between diskful and diskless. The values are the API's resource flags.
type Toggle string

// Phases of a toggle. To add a disk, the peers are first notified that the replica will have a disk
// (requested), and then the disk is created (adding). To remove a disk, the disk stays in use until another
// replica is UpToDate (requested), and then it is detached and its storage is destroyed (removing).
const (
	ToggleNone            Toggle = ""
	ToggleAddRequested    Toggle = "DISK_ADD_REQUESTED"
	ToggleAdding          Toggle = "DISK_ADDING"
	ToggleRemoveRequested Toggle = "DISK_REMOVE_REQUESTED"
	ToggleRemoving        Toggle = "DISK_REMOVING"
)

// DisklessKind is the reason why a replica has no disk. It is empty for a diskful replica.
type DisklessKind string

// Kinds of diskless replicas.
const (
	Diskful       DisklessKind = ""
	DRBDDiskless  DisklessKind = "DRBD_DISKLESS"
	Tiebreaker    DisklessKind = "TIE_BREAKER"
	NVMeInitiator DisklessKind = "NVME_INITIATOR"
)

// Volume is one volume of a replica.
type Volume struct {
	Number int
	UUID   string
	// Pool is the name of the storage pool that holds the data device.
	Pool  string
	Props map[string]string `json:",omitempty"`
	// Created is set once the satellite has reported the volume. From then on, the volume must not be created
	// again automatically.
	Created bool `json:",omitempty"`
	// HotAdd is set while the volume is being added to a running DRBD resource.
	HotAdd HotAddStage `json:",omitempty"`
	// TakeOver is the grant to put Holdfast's ownership tag on devices that LINSTOR created. Such a volume
	// counts as created, so Holdfast never creates it. The grant ends once the satellite has reported the
	// volume.
	TakeOver bool `json:",omitempty"`
	// From is the snapshot from which the volume is created. It is nil for a volume that starts empty, and
	// once the volume exists.
	From *Origin `json:",omitempty"`
	// Start selects how the volume's first DRBD metadata is initialized: "winner", "skip" or "full". It is
	// empty without DRBD and for a diskless volume.
	Start string `json:",omitempty"`
	// Day0Bitmap is set while the disk's DRBD metadata is known to list all blocks that may differ from zero. If
	// Start is "full", the first sync is limited to those blocks. See drbdalloc.ReviewDay0Bitmaps.
	Day0Bitmap bool `json:",omitempty"`
	// Key is the LUKS passphrase, encrypted with the cluster's master key and encoded in base64. FormerKey is
	// the previous passphrase while a passphrase change is in progress.
	Key       string `json:",omitempty"`
	FormerKey string `json:",omitempty"`
	// SharesKey is set while a new encrypted volume may still skip its initial sync. BlankDigest is what the winner
	// has reported meanwhile. See drbdalloc.CompareBlankVolumes.
	SharesKey   bool   `json:",omitempty"`
	BlankDigest string `json:",omitempty"`
	// Format is the grant to create the volume's file system. It ends once the file system exists.
	Format bool `json:",omitempty"`
	// Parts lists the volume's additional devices.
	Parts []VolumePart `json:",omitempty"`
}

// HotAddStage is a node's part in adding a volume to a running resource. The values are part of the database format.
type HotAddStage string

// The stages, in order. See package lifecycle.
const (
	// HotAddQueued withholds the volume from the node.
	HotAddQueued HotAddStage = "queued"
	// HotAddBlank has the node attach an Inconsistent disk, regardless of Volume.Start.
	HotAddBlank HotAddStage = "blank"
	// HotAddInitialize also has one node declare the volume UpToDate.
	HotAddInitialize HotAddStage = "initialize"
)

// pools iterates over the storage pools that hold a device of the volume.
func (v *Volume) pools(yield func(string) bool) {
	if !yield(v.Pool) {
		return
	}
	for _, p := range v.Parts {
		if !yield(p.Pool) {
			return
		}
	}
}

// VolumePart is an additional device of a volume, such as a cache or external metadata.
type VolumePart struct {
	// Suffix identifies the purpose of the device, such as ".meta" or ".cache".
	Suffix string
	// Pool is the name of the storage pool that holds the device.
	Pool string
	// SizeKiB is the minimum size of the device, or 0 if the layer determines it.
	SizeKiB int64 `json:",omitempty"`
}

// Volume returns the replica's volume with the given number.
func (r *Resource) Volume(number int) (Volume, bool) {
	for _, v := range r.Volumes {
		if v.Number == number {
			return v, true
		}
	}
	return Volume{}, false
}

// HasLayer reports whether stack contains layer.
func HasLayer(stack []v1.LayerType, layer v1.LayerType) bool {
	return slices.Contains(stack, layer)
}

// HasVote reports whether the replica counts for quorum while it is diskless.
func (d *ReplicaDRBD) HasVote() bool { return !d.Client && !d.VoteWithheld }
