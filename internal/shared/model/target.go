package model

import (
	"slices"
	"time"
)

// TargetKind is the protocol of a gateway's target, as the gateway's API has it in paths.
type TargetKind string

// Protocols of targets.
const (
	TargetISCSI TargetKind = "iscsi"
	TargetNFS   TargetKind = "nfs"
	TargetNVMe  TargetKind = "nvme-of"
)

// Target is a resource that clients outside the cluster reach over a network protocol, on
// the node where it is in use.
type Target struct {
	Kind TargetKind
	// ID is the name that clients know: an IQN, an NQN, or the name of an NFS service.
	ID   string
	UUID string
	// Definition is the resource definition that belongs to the target.
	Definition string
	// Addresses are those that move with the target, with the length of their prefix.
	Addresses []string
	// Allowed are the initiators or networks that may connect; none means all.
	Allowed  []string `json:",omitempty"`
	Username string   `json:",omitempty"`
	// Password is that of the initiators. No call of the API shows it.
	Password string `json:",omitempty"`
	// Implementation is the kind of server, where the user has chosen one.
	Implementation string         `json:",omitempty"`
	Volumes        []TargetVolume `json:",omitempty"`
	// Replaces is the checksum of the file of LINSTOR Gateway that the target was taken over from:
	// the grant for nodes to overwrite that file.
	Replaces string `json:",omitempty"`
	// Stopped targets are not served on any node.
	Stopped  bool       `json:",omitempty"`
	Deleting *time.Time `json:",omitempty"`
}

// TargetVolume is what clients see of one volume. Volume 0 is the target's own: it keeps
// what a server has to know after a move.
type TargetVolume struct {
	Number int
	// Ready is set once the volume could be used for the first time: before, nobody serves it.
	Ready bool `json:",omitempty"`
	// Identity is what clients recognise the volume by; it never changes.
	Identity string `json:",omitempty"`
	// Device and Product are the device path and the SCSI product ID in a file that was taken over;
	// empty for /dev/drbdMINOR and Identity.
	Device  string `json:",omitempty"`
	Product string `json:",omitempty"`
	// FileSystem and Path are for NFS: what is on the volume and how the export is called.
	FileSystem string `json:",omitempty"`
	Path       string `json:",omitempty"`
}

// Serves tells whether the target is to run.
func (t *Target) Serves() bool { return !t.Stopped && t.Deleting == nil }

// Volume finds a volume by its number.
func (t *Target) Volume(number int) (TargetVolume, bool) {
	i := slices.IndexFunc(t.Volumes, func(v TargetVolume) bool { return v.Number == number })
	if i < 0 {
		return TargetVolume{}, false
	}
	return t.Volumes[i], true
}

func (w *World) putTarget(t *Target) { w.Targets.m.Set(Key(string(t.Kind), t.ID), t) }

// PutTarget stores a target.
func (tx *Tx) PutTarget(t *Target) {
	tx.putTarget(t)
	tx.record(kindTarget, Key(string(t.Kind), t.ID), t)
}

// DeleteTarget removes a target; its resource definition stays.
func (tx *Tx) DeleteTarget(kind TargetKind, id string) {
	tx.Targets.m.Delete(Key(string(kind), id))
	tx.record(kindTarget, Key(string(kind), id), nil)
}

// TargetOf finds the target that a resource definition belongs to.
func (w *World) TargetOf(definition string) (*Target, bool) {
	for t := range w.Targets.All {
		if Key(t.Definition) == Key(definition) {
			return t, true
		}
	}
	return nil, false
}
