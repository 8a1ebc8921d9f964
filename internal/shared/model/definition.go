package model

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
)

// Definition is a resource definition: what a resource is, wherever it is placed.
type Definition struct {
	Name         string
	ExternalName string `json:",omitempty"`
	UUID         string
	Group        string
	Props        map[string]string  `json:",omitempty"`
	Stack        []v1.LayerType     `json:",omitempty"`
	Volumes      []VolumeDefinition `json:",omitempty"`
	DRBD         DRBDDefinition     `json:",omitzero"`
	Deleting     *time.Time         `json:",omitempty"`
	// Clone says of which resource this one is a copy; nil for none.
	Clone *Clone `json:",omitempty"`
	// Rollback is the way back to a snapshot that is under way; nil for none. Until its
	// replicas are gone the definition counts as being deleted.
	Rollback *Rollback `json:",omitempty"`
	// Unsnapped says why no automatic snapshot could be taken lately; nil where none failed.
	Unsnapped *Unsnapped `json:",omitempty"`
	// DataLost is when the last disk was removed; nil if there is a disk, or if there never was one.
	DataLost *time.Time `json:",omitempty"`
}

// Unsnapped is a series of automatic snapshots that were not taken.
type Unsnapped struct {
	Since time.Time
	// Why is about the first of them.
	Why string
}

// Rollback takes a resource back to a snapshot: its replicas go, and others are made from it.
type Rollback struct {
	Snapshot string
	// Safety is the snapshot of what was there before; it goes when the new replicas are there.
	Safety string `json:",omitempty"`
	// Lacking are the former replicas that have no successor yet.
	Lacking []Resource `json:",omitempty"`
	// Restored has the UUIDs of the replicas that are created from the snapshot. Only they prove that the
	// rollback has taken effect.
	Restored []string `json:",omitempty"`
	// Blocked is why the missing replicas cannot be created now; the controller retries. Empty if nothing blocks them.
	Blocked string `json:",omitempty"`
}

// Clone is where a copy of a resource comes from.
type Clone struct {
	Source string
	// Snapshot is the one of the source that the volumes are made from; empty once all are.
	Snapshot string `json:",omitempty"`
	// Copying is set once the snapshot was taken and the replicas are being made.
	Copying bool `json:",omitempty"`
	// Failed tells that no replica is left that could get the data.
	Failed bool `json:",omitempty"`
}

// DRBDDefinition is what all replicas of a definition share at the DRBD layer.
type DRBDDefinition struct {
	// PeerSlots is 0 where the default rules.
	PeerSlots int    `json:",omitempty"`
	Port      int    `json:",omitempty"`
	Secret    string `json:",omitempty"`
	Transport string `json:",omitempty"`
	// Former are deleted replicas that DRBD's metadata may still have a place for.
	Former []FormerPeer `json:",omitempty"`
}

// FormerPeer is a deleted replica that all nodes with a disk are to forget: until then DRBD
// counts it as a voter that is missing. They forget it twice: who does so late has told the
// others of it again by then.
type FormerPeer struct {
	NodeID int
	// Order is the number of the present order to forget it.
	Order int64
	// Again is set for the second order, after all have carried out the first.
	Again bool `json:",omitempty"`
	// Disk tells that the replica had a disk at some time: there may be a bitmap for it, which
	// says nothing of another replica.
	Disk bool `json:",omitempty"`
}

// VolumeDefinition is one volume of a definition.
type VolumeDefinition struct {
	Number int
	UUID   string
	// SizeKiB is the usable size, or that of the backing volume when Gross is set.
	SizeKiB   int64
	Props     map[string]string `json:",omitempty"`
	Gross     bool              `json:",omitempty"`
	Encrypted bool              `json:",omitempty"`
	// Minor is the DRBD minor number, −1 where the stack has no DRBD.
	Minor    int
	Deleting *time.Time `json:",omitempty"`
	// Initialized is set once a replica has had the volume's first data generation.
	Initialized bool `json:",omitempty"`
	// Resize is the change of size that is under way; nil for none.
	Resize *Resize `json:",omitempty"`
}

// Resize is a change of a volume's size that several nodes make in step.
type Resize struct {
	// FromKiB is the size before.
	FromKiB int64
	// Step is how far it has come.
	Step link.GrowStep `json:",omitempty"`
	// NetKiB is the size of DRBD's device that stays until the last step; 0 where it is not
	// known yet.
	NetKiB int64 `json:",omitempty"`
	// EndKiB is where the largest of the devices below DRBD ended before: nothing was ever
	// written beyond. 0 where nobody knows.
	EndKiB int64 `json:",omitempty"`
	// Disks are those that take part since the step began in which the new part is zeroed, by
	// the identities of their volumes: one that comes later begins from the first step.
	Disks []string `json:",omitempty"`
	// Node is the one that does what one node does for all; empty for none.
	Node string `json:",omitempty"`
}

// Volume finds a volume definition by number.
func (d *Definition) Volume(number int) (VolumeDefinition, bool) {
	for _, v := range d.Volumes {
		if v.Number == number {
			return v, true
		}
	}
	return VolumeDefinition{}, false
}

// Resource is one replica: a definition on a node.
type Resource struct {
	Definition string
	Node       string
	UUID       string
	Props      map[string]string `json:",omitempty"`
	Stack      []v1.LayerType
	// Diskless replicas have no storage of their own.
	Diskless Disklessness `json:",omitempty"`
	Inactive bool         `json:",omitempty"`
	Volumes  []Volume     `json:",omitempty"`
	Deleting *time.Time   `json:",omitempty"`
	// Standby is the shared space in which a replica on a different node owns this replica's volumes;
	// empty for a replica that owns its storage. See package sharedpool.
	Standby string `json:",omitempty"`
	// EBSInitiator replicas attach the volumes that the replica on an EBS target node has made.
	EBSInitiator bool `json:",omitempty"`
	// Deletions counts how often the deletion was ordered, so that a report from
	// before cannot be taken for one after it was taken back.
	Deletions int `json:",omitempty"`
	// Removals counts, for the same reason, how often the removal of its disk has begun.
	Removals int `json:",omitempty"`
	// Created is when the satellite first reported the replica.
	Created *time.Time `json:",omitempty"`
	// DRBD is what the DRBD layer has given to the replica; nil without that layer.
	DRBD *ReplicaDRBD `json:",omitempty"`
	// Toggle is how far a change between diskful and diskless has come.
	Toggle Toggle `json:",omitempty"`
	// ToggleTo is the kind of diskless replica that a removal of the disk leads to;
	// empty for an ordinary one, and while no disk is being removed.
	ToggleTo Disklessness `json:",omitempty"`
	// FormerDisk tells that a disk whose removal was taken back half-way may still be
	// there with its data, while the replica is about to get a disk.
	FormerDisk bool `json:",omitempty"`
}

// ReplicaDRBD is what the DRBD layer keeps of one replica.
type ReplicaDRBD struct {
	NodeID int
	// Ports are the TCP ports of the replica on its node; the first one is used.
	Ports []int `json:",omitempty"`
	// PeerSlots is the number of bitmap slots that its metadata is made with.
	PeerSlots int
	// Client replicas are diskless and have no vote.
	Client bool `json:",omitempty"`
	// Membership is what has to be remembered of who may meet the replica.
	Membership Membership `json:",omitzero"`
	// Reconnect has the peers to which a connection that DRBD has cut off is to be made
	// again, and Discard those towards which this replica gives up its own data with it.
	// Both end once the peer is connected.
	Reconnect []string `json:",omitempty"`
	Discard   []string `json:",omitempty"`
	// Retract has the peers of discards that came to nothing: DRBD may still keep the
	// word for the moment at which the peer is reached.
	Retract []string `json:",omitempty"`
	// Restart orders a replica without a disk to begin anew, so that it is connected to
	// older data than it has seen.
	Restart bool `json:",omitempty"`
	// Trust orders a replica to call its data up to date, where all copies are the same
	// and all are called outdated.
	Trust bool `json:",omitempty"`
	// RejoinOrdered is when they were ordered: an order that came to nothing lapses.
	RejoinOrdered *time.Time `json:",omitempty"`
	// Attempts has by peer how often the two were connected again in vain.
	Attempts map[string]Attempts `json:",omitempty"`
	// Yield is an order to give up the replica's data that waits until the data is kept
	// in a snapshot; nil for none.
	Yield *Yield `json:",omitempty"`
}

// Attempts counts how often two nodes were connected again while nothing else changed.
type Attempts struct {
	// Situation names what the nodes were like.
	Situation string
	Times     int
	Last      time.Time
}

// Yield is an order to give up a replica's data for that of others, after a snapshot.
type Yield struct {
	// To has the nodes whose data is taken over; all of them have the same.
	To []string
	// Snapshot is the one that keeps the data that is given up.
	Snapshot string
	Ordered  time.Time
	// Used is set when the replica was in use after the snapshot was taken: what was
	// written then is not in it, and the order is not carried out.
	Used bool `json:",omitempty"`
}

// Toggle is the phase of a change between diskful and diskless, as the API names
// its flags.
type Toggle string

// Phases of a toggle. Adding: peers learn first that the replica will have a disk
// (requested), then it gets it (adding). Removing: the disk stays in use until another
// copy is good (requested), then the replica lets go and its storage is destroyed
// (removing).
const (
	ToggleNone            Toggle = ""
	ToggleAddRequested    Toggle = "DISK_ADD_REQUESTED"
	ToggleAdding          Toggle = "DISK_ADDING"
	ToggleRemoveRequested Toggle = "DISK_REMOVE_REQUESTED"
	ToggleRemoving        Toggle = "DISK_REMOVING"
)

// Disklessness is why a replica has no disk; empty for a diskful one.
type Disklessness string

// Ways to have no disk.
const (
	Diskful       Disklessness = ""
	DRBDDiskless  Disklessness = "DRBD_DISKLESS"
	Tiebreaker    Disklessness = "TIE_BREAKER"
	NVMeInitiator Disklessness = "NVME_INITIATOR"
)

// Volume is one volume of a replica.
type Volume struct {
	Number int
	UUID   string
	Pool   string
	Props  map[string]string `json:",omitempty"`
	// Created is set once the satellite has reported the volume; from then on it may
	// not be made anew by itself.
	Created bool `json:",omitempty"`
	// TakeOver is the grant to put Holdfast's mark on devices of the volume that LINSTOR has
	// made. Such a volume counts as created, and is never made; the grant ends once the
	// satellite has reported the volume.
	TakeOver bool `json:",omitempty"`
	// From is the snapshot that the volume is made from; nil for one that begins empty, and
	// once it was made.
	From *Origin `json:",omitempty"`
	// Start says how DRBD's first metadata of the volume begins: winner, skip or full;
	// empty without DRBD or without a disk.
	Start string `json:",omitempty"`
	// Key is the passphrase of the LUKS layer, encrypted with the cluster's master key,
	// in base64; FormerKey is the one before a change that is under way.
	Key       string `json:",omitempty"`
	FormerKey string `json:",omitempty"`
	// Format is the grant to make the volume's file system; it ends once there is one.
	Format bool `json:",omitempty"`
	// Parts are the further devices of the volume.
	Parts []VolumePart `json:",omitempty"`
}

// pools walks over the pools that have a device of the volume.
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

// VolumePart is a further device of a volume, such as for a cache.
type VolumePart struct {
	// Suffix names its purpose, such as .meta or .cache.
	Suffix string
	Pool   string
	// SizeKiB is 0 where the layer decides.
	SizeKiB int64 `json:",omitempty"`
}

// Volume finds a replica's volume by number.
func (r *Resource) Volume(number int) (Volume, bool) {
	for _, v := range r.Volumes {
		if v.Number == number {
			return v, true
		}
	}
	return Volume{}, false
}

// HasLayer tells whether a stack contains a layer.
func HasLayer(stack []v1.LayerType, layer v1.LayerType) bool {
	return slices.Contains(stack, layer)
}
