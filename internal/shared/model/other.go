package model

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
)

// Controller holds the cluster-wide settings. A cluster has exactly one Controller record.
type Controller struct {
	Props map[string]string
	// WrappedKey is the wrapped master key; nil until a master passphrase is set. The API never exposes it.
	WrappedKey *masterkey.Record `json:",omitempty"`
	// KeyRecoveredFrom is the ID of the former cluster from which the master key was recovered, if it was.
	KeyRecoveredFrom string `json:",omitempty"`
	// UsesReplicationTLS is set once any object has asked for TLS. From then on, all nodes are kept ready for it.
	UsesReplicationTLS bool `json:",omitempty"`
}

// Authority is the cluster's certificate authority (CA), which signs the certificates of controllers and
// satellites. A cluster has exactly one CA. The API never exposes it.
type Authority struct {
	// Cluster is the fingerprint of the CA, by which nodes identify the cluster.
	Cluster string
	// Certificate is DER-encoded, and Key is in PKCS #8 format.
	Certificate []byte
	Key         []byte
	// Endorsements lead from the earlier CAs of the cluster to this CA; see link.Claim.
	Endorsements [][]byte `json:",omitempty"`
	// Rotated is when this CA replaced the previous CA. Earlier database backups cannot control the nodes.
	Rotated time.Time `json:",omitzero"`
	// RevokedIdentities lists the keys of satellites that are never accepted again.
	RevokedIdentities []string `json:",omitempty"`
	// Lineage grows whenever an operator confirms a database that may be stale. It is part of the stamps that
	// satellites hold, so that stamps of the abandoned history no longer cause safe mode.
	Lineage int64 `json:",omitempty"`
}

// IsNodeRevoked reports whether the current key of a node has been revoked.
func (w *World) IsNodeRevoked(node string) bool {
	n, ok := w.Nodes.Get(node)
	return ok && w.IsRevoked(n.Identity)
}

// IsRevoked reports whether the key of a satellite has been revoked.
func (w *World) IsRevoked(identity string) bool {
	a := w.ClusterCA()
	return a != nil && slices.Contains(a.RevokedIdentities, identity)
}

// Lineage returns Authority.Lineage, or 0 before the first start.
func (w *World) Lineage() int64 {
	if a := w.ClusterCA(); a != nil {
		return a.Lineage
	}
	return 0
}

// RaiseLineage raises Authority.Lineage to at least lineage.
func (tx *Tx) RaiseLineage(lineage int64) {
	if a := tx.ClusterCA(); a != nil && a.Lineage < lineage {
		next := *a
		next.Lineage = lineage
		tx.SetAuthority(&next)
	}
}

// KeyValueStore is a named map in which users and plugins store their own data.
type KeyValueStore struct {
	Name  string
	Props map[string]string
}

// SnapshotDefinition is a snapshot of a resource on one or more nodes.
type SnapshotDefinition struct {
	Definition string
	Name       string
	UUID       string
	Props      map[string]string `json:",omitempty"`
	Nodes      []SnapshotNode    `json:",omitempty"`
	Volumes    []SnapshotVolume  `json:",omitempty"`
	// Deleting is when deletion was requested; nil if the snapshot is not being deleted.
	Deleting *time.Time `json:",omitempty"`
	// Group is set while the snapshot is being taken simultaneously on all its nodes. Snapshots with the same
	// Group are taken together.
	Group string `json:",omitempty"`
	// ScheduledAt is the scheduled time of an automatic snapshot; nil for other snapshots.
	ScheduledAt *time.Time `json:",omitempty"`
	// ReplicasIdentical is set if the snapshot was taken on all nodes at a moment when all their disks held the same
	// data.
	ReplicasIdentical bool `json:",omitempty"`
	// Taken is the time of the data in a snapshot that was fetched from a backup; nil for other snapshots.
	Taken *time.Time `json:",omitempty"`
	// Sources is set for a snapshot that was fetched from a backup. It holds the identity of the resource that was
	// backed up, followed by those of the resources from which that resource had been restored.
	Sources []string `json:",omitempty"`
	// KeptAsBase is set on a shipped snapshot that remains after its restore, until the next shipment replaces it.
	KeptAsBase bool `json:",omitempty"`
	// Consistency is empty if it is unknown.
	Consistency v1.Consistency `json:",omitempty"`
	// ForScrub is set on the snapshot that a scrub is comparing. Users do not see it, and it never blocks a request.
	ForScrub bool `json:",omitempty"`
	// Safety is set on the snapshot that preserves a resource's data during a rollback.
	Safety *SafetyInfo `json:",omitempty"`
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

// SafetyInfo describes the rollback for which a safety snapshot was taken.
type SafetyInfo struct {
	// Target is the snapshot that the user asked to roll back to.
	Target string
	// Failure is why the rollback failed, and FailedAt when. The safety snapshot of a failed rollback
	// is the record of the failure, and remains until the user deletes it.
	Failure  string    `json:",omitempty"`
	FailedAt time.Time `json:",omitzero"`
	// Restored is true once the replicas have been recreated from the safety snapshot after the failure.
	Restored bool `json:",omitempty"`
}

// SnapshotNode is the part of a snapshot that is stored on one node.
type SnapshotNode struct {
	Node string
	UUID string
	// Stack is the layer stack of the source replica. PeerSlots is the number of bitmap slots in its DRBD
	// metadata, or 0 without DRBD.
	Stack     []v1.LayerType `json:",omitempty"`
	PeerSlots int            `json:",omitempty"`
	// CachedStack is the source replica's stack if that had caches, which Stack omits.
	CachedStack []v1.LayerType `json:",omitempty"`
	// Created is when the satellite reported the snapshot as taken; nil until then.
	Created *time.Time `json:",omitempty"`
	// TakeOver is the grant to put Holdfast's ownership tag on snapshots that LINSTOR took. Such a snapshot
	// counts as created. The grant ends once the satellite has reported the snapshot as taken.
	TakeOver bool `json:",omitempty"`
	// Suspicion is not empty if the part may contain wrong data; see World.Suspicion.
	Suspicion string `json:",omitempty"`
	// CopyOf is the ContentID of the part of which this is an exact copy, in this cluster or in another one.
	CopyOf string `json:",omitempty"`
	// Moving is set while the part is waiting to follow its replica off an evacuated node.
	Moving bool `json:",omitempty"`
	// Readers lists the resources whose replicas on other nodes are copying this part.
	Readers []string `json:",omitempty"`
	// Incoming is set while the content is still being downloaded from a backup.
	Incoming bool `json:",omitempty"`
	// Deleting is when deletion was requested; nil otherwise. The entry remains until the satellite reports
	// that the snapshot is deleted.
	Deleting *time.Time       `json:",omitempty"`
	Devices  []SnapshotDevice `json:",omitempty"`
}

// ContentID is equal for parts whose devices have the same bytes, including LUKS headers and DRBD's metadata.
func (n SnapshotNode) ContentID() string { return cmp.Or(n.CopyOf, n.UUID) }

// SnapshotDevice is the snapshot of one volume on one node. It records the location of its storage because it
// may outlive the source replica.
type SnapshotDevice struct {
	Number int
	// UUID identifies the device; UUID plus a part's suffix identifies that part. Source is the UUID of the
	// volume of which the snapshot was taken.
	UUID   string
	Source string
	Pool   string
	Parts  []VolumePart `json:",omitempty"`
	// UsableKiB is the size of the volume's top device at the time of the snapshot; 0 if it is unknown.
	UsableKiB int64 `json:",omitempty"`
	// HeaderKiB is the size of the LUKS header that precedes the data. It is known together with UsableKiB.
	HeaderKiB int64 `json:",omitempty"`
	// Key and FormerKey are the volume's passphrases at the time of the snapshot; see Volume.Key.
	Key       string `json:",omitempty"`
	FormerKey string `json:",omitempty"`
	// Backup is set if the device was downloaded from a backup.
	Backup *BackupDevice `json:",omitempty"`
}

// BackupDevice describes the volume of which a backup was made.
type BackupDevice struct {
	// StorageKiB is the size of its storage, including a LUKS header and internal DRBD metadata.
	StorageKiB int64
	// ExternalMetadata is set if DRBD's metadata was on another device, which is not part of the backup.
	ExternalMetadata bool `json:",omitempty"`
	// ExactSize is set if its definition had the property DrbdOptions/ExactSize.
	ExactSize bool `json:",omitempty"`
}

// Origin identifies the snapshot of one volume on one node, from which a new volume is created on that node.
type Origin struct {
	Definition string
	Snapshot   string
	// UUID and Source are copied from the SnapshotDevice.
	UUID   string
	Source string
	// DataID is equal for all replicas that have identical data in the range that DRBD replicates. It is
	// empty if DRBD has to compare the replicas.
	DataID string `json:",omitempty"`
	// ExternalMetadata is set if DRBD's metadata was not on the same device as the data.
	ExternalMetadata bool `json:",omitempty"`
	// OldMetadata is that of link.DRBDVolume.
	OldMetadata link.Range `json:",omitzero"`
	// Copy is set while the data must be copied, because the volume cannot share the snapshot's blocks. Copied
	// is set once all replicas have completed their copies.
	Copy   *Copy `json:",omitempty"`
	Copied bool  `json:",omitempty"`
}

// Copy describes a block copy from a snapshot; see link.Copy.
type Copy struct {
	// Node is the node of the snapshot if it is another node. Offer is the last offer that it has reported.
	Node    string      `json:",omitempty"`
	Offer   *link.Offer `json:",omitempty"`
	Pool    string
	SizeKiB int64
	Layer   v1.LayerType
	// Key is the passphrase with which the snapshot is decrypted, if it is; see Volume.Key.
	Key string `json:",omitempty"`
}

// IsCopying reports whether the replica is kept and is waiting for a block copy to complete.
func (r *Resource) IsCopying() bool {
	return r.Deleting == nil && slices.ContainsFunc(r.Volumes, Volume.IsCopying)
}

// IsCopying reports whether the volume is waiting for a block copy to complete.
func (v Volume) IsCopying() bool { return v.From != nil && v.From.Copy != nil }

// OnNode returns the part of the snapshot that is stored on the given node.
func (s *SnapshotDefinition) OnNode(node string) (SnapshotNode, bool) {
	for _, n := range s.Nodes {
		if Key(n.Node) == Key(node) {
			return n, true
		}
	}
	return SnapshotNode{}, false
}

// SnapshotVolume records a volume definition as it was when the snapshot was taken.
type SnapshotVolume struct {
	Number     int
	UUID       string
	SizeKiB    int64
	MinSizeKiB int64 `json:",omitempty"`
	Gross      bool  `json:",omitempty"`
	Encrypted  bool  `json:",omitempty"`
	// Resizing is set if a resize was in progress, so that some nodes may not have reached SizeKiB yet.
	Resizing bool              `json:",omitempty"`
	Props    map[string]string `json:",omitempty"`
	// BitmapBlockKiB is copied from the VolumeDefinition.
	BitmapBlockKiB int `json:",omitempty"`
}
