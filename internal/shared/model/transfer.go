package model

import "time"

// TransferKind is the operation that a transfer performs on a backup.
type TransferKind string

// Kinds of transfers. The values are part of the database format.
const (
	TransferBackup  TransferKind = "backup"
	TransferRestore TransferKind = "restore"
	TransferVerify  TransferKind = "verify"
	// TransferRestoreTest restores a backup as a test and then removes the restored data. Its value differs
	// from its name because it is part of the database format.
	TransferRestoreTest TransferKind = "drill"
	TransferDelete      TransferKind = "delete"
	// TransferMove is the sender or, with From, the receiver of a snapshot that follows an evacuated replica.
	TransferMove TransferKind = "move"
)

// TransferPhase is the state of a transfer.
type TransferPhase string

// Phases of a transfer. The values are part of the database format.
const (
	// TransferPreparing means that the transfer waits for its snapshot to be taken.
	TransferPreparing TransferPhase = "preparing"
	// TransferQueued means that the transfer waits for a node with free capacity.
	TransferQueued TransferPhase = "queued"
	// TransferRunning means that the node is executing the transfer.
	TransferRunning TransferPhase = "moving"
	// TransferReplacing means that all data is on the node, and a safety snapshot of the data to be replaced
	// is being taken.
	TransferReplacing TransferPhase = "replacing"
	// TransferRestoring means that all data is on the node, and replicas are being created from it.
	TransferRestoring TransferPhase = "restoring"
	// TransferCleaning means that the transfer has failed, and its partial results are being removed.
	TransferCleaning TransferPhase = "cleaning"
	// TransferDone means that the transfer has ended. It succeeded if Problem is empty.
	TransferDone TransferPhase = "done"
)

// Transfer is an operation that creates, restores, verifies or deletes a backup. After the operation has
// ended, it records the result.
type Transfer struct {
	ID   string
	Kind TransferKind
	// Remote, Definition and Snapshot are object names. Snapshot refers to a snapshot in this cluster.
	Remote     string
	Definition string
	Snapshot   string `json:",omitempty"`
	// SnapshotUUID is the UUID of the snapshot. OwnsSnapshot is set if the snapshot was created for this
	// transfer.
	SnapshotUUID string `json:",omitempty"`
	OwnsSnapshot bool   `json:",omitempty"`
	// Backup is the backup's ID on the remote.
	Backup string `json:",omitempty"`
	// Node is the node that executes the transfer. PreferredNode is the node that the user requested, if any.
	Node          string `json:",omitempty"`
	PreferredNode string `json:",omitempty"`
	// Incremental allows sending only the changes since the last backup. Base is the ID of the transfer that
	// created that backup or, for another cluster, the SnapshotNode.ContentID; empty until a base has been chosen.
	Incremental bool   `json:",omitempty"`
	Base        string `json:",omitempty"`
	// BaseBackup is the base backup's ID on the remote, and BaseSnapshot is the name of its local snapshot.
	BaseBackup   string `json:",omitempty"`
	BaseSnapshot string `json:",omitempty"`
	// Increments counts the incremental transfers since the last full transfer, this transfer included.
	Increments int `json:",omitempty"`
	// Schedule is the schedule that started the transfer, if any. Retries is the number of earlier failed
	// attempts.
	Schedule string `json:",omitempty"`
	Retries  int    `json:",omitempty"`
	// Objects lists the objects that a backup creates on the remote, or that a deletion removes.
	Objects []string `json:",omitempty"`
	// Releases lists the backups that a deletion marks as released before it chooses its Objects.
	Releases []string `json:",omitempty"`
	// DownloadOnly makes a restore keep the downloaded snapshot without creating replicas from it.
	DownloadOnly bool `json:",omitempty"`
	// Replicas is the number of diskful replicas that a restored resource gets; 0 leaves it with one.
	Replicas int `json:",omitempty"`
	// Batch is the ID of the operation that restores this resource together with others.
	Batch string `json:",omitempty"`
	// OriginalUUID is the UUID of the snapshot with which a restore test compares a backup that has no digest.
	OriginalUUID string `json:",omitempty"`
	// ContentMatches is set if a restore test has compared the digests of all volumes.
	ContentMatches bool `json:",omitempty"`
	// Replace allows a restore to replace the data of its resource.
	Replace bool `json:",omitempty"`
	// Operation is the ID of the operation that tracks the transfer.
	Operation string `json:",omitempty"`
	// Rollback is the ID of the operation that replaces the data, once it has been started.
	Rollback string `json:",omitempty"`
	// CreatedDefinition is the UUID of the resource definition that a restore created; empty if it created
	// none.
	CreatedDefinition string `json:",omitempty"`
	Phase             TransferPhase
	// Requested is when the transfer was requested. Started and Ended are when it started and ended; nil
	// until then.
	Requested time.Time
	Started   *time.Time `json:",omitempty"`
	Ended     *time.Time `json:",omitempty"`
	// Taken is the time of the data in a backup of an existing snapshot; nil if the snapshot was taken for
	// this backup.
	Taken *time.Time `json:",omitempty"`
	// Problem is why the transfer failed; empty if it did not. Aborted is set if a user canceled it.
	Problem string `json:",omitempty"`
	Aborted bool   `json:",omitempty"`
	// IsGone is set while the bucket's latest listing does not have the backup that the transfer has created.
	IsGone bool `json:",omitempty"`
	// FoundDamage is set if Problem is also recorded in the remote's Damage list.
	FoundDamage bool `json:",omitempty"`
	// FileSystem is the file system that a restore test found on the volumes and checked; empty if there is
	// none.
	FileSystem string `json:",omitempty"`
	// Bytes is the size of the backup on the remote.
	Bytes int64 `json:",omitempty"`
	// To describes the receiving side of a backup that is sent to another cluster; nil for a bucket.
	To *Destination `json:",omitempty"`
	// From describes the node of another cluster from which a restore reads; nil for a bucket.
	From *Sender `json:",omitempty"`
	// KeepsSource makes a move a copy.
	KeepsSource bool `json:",omitempty"`
	// NewPart is the part that a move adds to its snapshot. SizesKiB holds the sizes of its devices by volume
	// number, once the sender has reported them.
	NewPart  *SnapshotNode `json:",omitempty"`
	SizesKiB map[int]int64 `json:",omitempty"`
}

// DataTime returns the point in time whose data a backup contains.
func (t *Transfer) DataTime() time.Time {
	if t.Taken != nil {
		return *t.Taken
	}
	return t.Requested
}

// Destination describes how another cluster stores a snapshot that is sent to it.
type Destination struct {
	// Definition, Node, Pool and Group are names in the other cluster, which chooses the values that are
	// empty.
	Definition        string
	Node, Pool, Group string            `json:",omitempty"`
	Pools             map[string]string `json:",omitempty"`
	DownloadOnly      bool              `json:",omitempty"`
	// Force requests that the data of an existing resource is replaced.
	Force bool `json:",omitempty"`
	// RefusedBases lists the bases, by SnapshotNode.ContentID, that earlier attempts could not use.
	RefusedBases []string `json:",omitempty"`
	// Accepted is set once the other cluster has started its side of the transfer.
	Accepted bool `json:",omitempty"`
	// Linstor is set if the other cluster runs LINSTOR.
	Linstor *LinstorReceiver `json:",omitempty"`
}

// LinstorReceiver is the node of a LINSTOR cluster that waits for a snapshot.
type LinstorReceiver struct {
	// CallbackID identifies the transfer in that cluster's callbacks. It is known only to the two clusters.
	CallbackID string
	// Host and Ports are set once the node is listening. Ports is indexed by volume number.
	Host  string      `json:",omitempty"`
	Ports map[int]int `json:",omitempty"`
}

// Sender describes where another cluster offers a snapshot for one transfer.
type Sender struct {
	// Cluster is the ID of the sending cluster, and Meta is its manifest of the snapshot.
	Cluster string
	Meta    []byte
	// Keep is the number of snapshots to keep for the transfer's schedule; 0 keeps all.
	Keep int `json:",omitempty"`
	// Addresses, Port, Fingerprint and Token are used to connect to the node that offers the snapshot.
	Addresses          []string
	Port               int
	Fingerprint, Token string
	// Linstor is set if the other cluster runs LINSTOR, which pushes the snapshot instead of offering it.
	Linstor *LinstorSender `json:",omitempty"`
}

// LinstorSender is a LINSTOR cluster that sends a snapshot once it has been notified of the destination.
type LinstorSender struct {
	// Remote is the sender's name for this cluster, and CallbackID is its name for the transfer.
	Remote     string
	CallbackID string
	// Notified is set once the sender has been notified of the destination.
	Notified bool `json:",omitempty"`
}

// Active reports whether the transfer has not ended yet.
func (t *Transfer) Active() bool { return t.Phase != TransferDone }

func (w *World) putTransfer(t *Transfer) { w.Transfers.m.set(Key(t.Definition, t.ID), t) }

// PutTransfer stores a transfer.
func (tx *Tx) PutTransfer(t *Transfer) {
	tx.putTransfer(t)
	tx.record(kindTransfer, Key(t.Definition, t.ID), t)
	tx.touchOperation(t.Operation)
}

// DeleteTransfer removes the record of a transfer.
func (tx *Tx) DeleteTransfer(t *Transfer) {
	tx.Transfers.m.delete(Key(t.Definition, t.ID))
	tx.record(kindTransfer, Key(t.Definition, t.ID), nil)
}
