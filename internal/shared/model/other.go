package model

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
)

// Controller is the cluster-wide state: there is exactly one.
type Controller struct {
	Props map[string]string
	// Crypt is the wrapped master key; nil until a master passphrase is set. No call
	// of the API shows it.
	Crypt *masterkey.Record `json:",omitempty"`
}

// Authority is the cluster's certificate authority, which vouches for controllers and
// satellites: there is exactly one. No call of the API shows it.
type Authority struct {
	// Cluster is the authority's fingerprint, by which nodes know the cluster.
	Cluster string
	// Certificate is DER, Key is PKCS #8.
	Certificate []byte
	Key         []byte
}

// KeyValueStore is one named map that users and plugins keep data in.
type KeyValueStore struct {
	Name  string
	Props map[string]string
}

// SnapshotDefinition is a snapshot of a resource definition on some nodes.
type SnapshotDefinition struct {
	Definition string
	Name       string
	UUID       string
	Props      map[string]string `json:",omitempty"`
	Nodes      []SnapshotNode    `json:",omitempty"`
	Volumes    []SnapshotVolume  `json:",omitempty"`
	Deleting   *time.Time        `json:",omitempty"`
	// Group is set while the snapshot is being taken at one moment on all its nodes; the
	// snapshots of one group are taken together.
	Group string `json:",omitempty"`
	// Automatic is when a snapshot was due that the controller has taken by itself; nil for
	// others.
	Automatic *time.Time `json:",omitempty"`
	// Same tells that all parts were taken at one moment at which the disks of all nodes held
	// the same data.
	Same bool `json:",omitempty"`
	// Taken is the time of the data in a snapshot that was fetched from a backup; nil for other snapshots.
	Taken *time.Time `json:",omitempty"`
	// Safety is set on the snapshot that preserves a resource's data during a rollback.
	Safety *Safety `json:",omitempty"`
}

// DataTime returns the point in time whose data the snapshot contains; nil until it has been taken.
func (s *SnapshotDefinition) DataTime() *time.Time {
	oldest := s.Taken
	for _, n := range s.Nodes {
		if n.Created != nil && (oldest == nil || n.Created.Before(*oldest)) {
			oldest = n.Created
		}
	}
	return oldest
}

// Safety describes the rollback for which a safety snapshot was taken.
type Safety struct {
	// Target is the snapshot that the user asked to roll back to.
	Target string
	// Failure is why the rollback failed, and FailedAt when. The safety snapshot of a failed rollback
	// is the record of the failure, and remains until the user deletes it.
	Failure  string    `json:",omitempty"`
	FailedAt time.Time `json:",omitzero"`
}

// SnapshotNode is the part of a snapshot that one node holds.
type SnapshotNode struct {
	Node string
	UUID string
	// Stack has the layers of the replica that it was taken of, and PeerSlots the bitmap
	// slots of its DRBD metadata; 0 without DRBD.
	Stack     []v1.LayerType `json:",omitempty"`
	PeerSlots int            `json:",omitempty"`
	// Created is when the satellite reported it made; nil until then.
	Created *time.Time `json:",omitempty"`
	// TakeOver is the grant to put Holdfast's mark on snapshots that LINSTOR has taken. Such a
	// part counts as created; the grant ends once the satellite has reported it made.
	TakeOver bool `json:",omitempty"`
	// Incoming tells that its content is still being fetched from a backup.
	Incoming bool `json:",omitempty"`
	// Deleting is when its deletion was ordered: it stays until it is reported gone.
	Deleting *time.Time       `json:",omitempty"`
	Devices  []SnapshotDevice `json:",omitempty"`
}

// SnapshotDevice is the snapshot of one volume on one node. It says where its storage
// lies, for it may outlive the replica that it was taken of.
type SnapshotDevice struct {
	Number int
	// UUID is the identity of the device, and with a part's suffix that of the part;
	// Source is that of the volume it is taken of.
	UUID   string
	Source string
	Pool   string
	Parts  []VolumePart `json:",omitempty"`
	// Key and FormerKey are the passphrases of the volume then, as Volume has them.
	Key       string `json:",omitempty"`
	FormerKey string `json:",omitempty"`
}

// Origin is the snapshot of one volume on one node, from which a new volume is made there.
type Origin struct {
	Definition string
	Snapshot   string
	// UUID and Source are those of the SnapshotDevice.
	UUID   string
	Source string
	// Same is equal for all copies that DRBD finds to hold the same data, each in the part
	// that it replicates; empty where it has to compare them.
	Same string `json:",omitempty"`
	// MetaApart tells that DRBD's metadata was not on the same device as the data.
	MetaApart bool `json:",omitempty"`
}

// On finds the part of a snapshot that a node holds.
func (s *SnapshotDefinition) On(node string) (SnapshotNode, bool) {
	for _, n := range s.Nodes {
		if Key(n.Node) == Key(node) {
			return n, true
		}
	}
	return SnapshotNode{}, false
}

// SnapshotVolume is the volume definition as it was when the snapshot was taken.
type SnapshotVolume struct {
	Number    int
	UUID      string
	SizeKiB   int64
	Gross     bool `json:",omitempty"`
	Encrypted bool `json:",omitempty"`
	// Resizing tells that the nodes may not all have had that size yet.
	Resizing bool              `json:",omitempty"`
	Props    map[string]string `json:",omitempty"`
}
