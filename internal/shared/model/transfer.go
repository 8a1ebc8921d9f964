package model

import "time"

// TransferKind is what is done with a backup.
type TransferKind string

// Kinds of transfers.
const (
	TransferBackup  TransferKind = "backup"
	TransferRestore TransferKind = "restore"
	TransferVerify  TransferKind = "verify"
	// TransferDrill restores a backup on trial, and removes what was restored.
	TransferDrill  TransferKind = "drill"
	TransferDelete TransferKind = "delete"
)

// TransferPhase is how far a transfer is.
type TransferPhase string

// Phases of transfers.
const (
	// TransferPreparing waits for its snapshot to be taken.
	TransferPreparing TransferPhase = "preparing"
	// TransferQueued waits for a free node.
	TransferQueued TransferPhase = "queued"
	// TransferMoving is being worked on by its node.
	TransferMoving TransferPhase = "moving"
	// TransferReplacing has all data on the node, and the data that it replaces is put into a safety snapshot.
	TransferReplacing TransferPhase = "replacing"
	// TransferRestoring has all data on the node, and replicas are made of it.
	TransferRestoring TransferPhase = "restoring"
	// TransferCleaning has failed, and what is left of it is removed.
	TransferCleaning TransferPhase = "cleaning"
	// TransferDone has ended: well if there is no Problem.
	TransferDone TransferPhase = "done"
)

// Transfer is a backup that is being made, restored, checked or deleted, or what has become of
// that.
type Transfer struct {
	ID   string
	Kind TransferKind
	// Remote, Definition and Snapshot are names; the snapshot is one of this cluster.
	Remote     string
	Definition string
	Snapshot   string `json:",omitempty"`
	// SnapshotUUID is the identity of the snapshot, Own tells that it was made for this.
	SnapshotUUID string `json:",omitempty"`
	Own          bool   `json:",omitempty"`
	// Backup is the id at the remote.
	Backup string `json:",omitempty"`
	// Node is where the work is done; Wanted is where the user wants it to be.
	Node   string `json:",omitempty"`
	Wanted string `json:",omitempty"`
	// Incremental allows to send only what differs from the last backup. Base is the transfer's
	// id of that, once it was chosen.
	Incremental bool   `json:",omitempty"`
	Base        string `json:",omitempty"`
	// BaseBackup is the id at the remote, BaseSnapshot the name of the local snapshot.
	BaseBackup   string `json:",omitempty"`
	BaseSnapshot string `json:",omitempty"`
	// Increments counts the incremental transfers since the last full transfer, this transfer included.
	Increments int `json:",omitempty"`
	// Schedule is the one by which it was begun, Try how often it had failed before.
	Schedule string `json:",omitempty"`
	Try      int    `json:",omitempty"`
	// Objects are the names of what a backup makes at its remote, or a deletion removes.
	Objects []string `json:",omitempty"`
	// DownloadOnly leaves the snapshot of a restore as it is, without replicas.
	DownloadOnly bool `json:",omitempty"`
	// Replace lets a restore replace the data of its resource.
	Replace bool `json:",omitempty"`
	// Made is the UUID of the resource definition that a restore has made.
	Made  string `json:",omitempty"`
	Phase TransferPhase
	// Begun is when it was asked for, Started when the work began, Ended when it was over.
	Begun   time.Time
	Started *time.Time `json:",omitempty"`
	Ended   *time.Time `json:",omitempty"`
	// Taken is the time of the data in a backup of an existing snapshot; nil if the snapshot was taken for it.
	Taken *time.Time `json:",omitempty"`
	// Problem is why it has failed, Aborted tells that a user wanted it to end.
	Problem string `json:",omitempty"`
	Aborted bool   `json:",omitempty"`
	// FoundDamage reports that Problem is recorded as Damage of the remote.
	FoundDamage bool `json:",omitempty"`
	// FileSystem is what a drill has found on the volumes and checked; empty for none.
	FileSystem string `json:",omitempty"`
	// Bytes is the size at the remote.
	Bytes int64 `json:",omitempty"`
	// To is what another cluster makes of a backup that is sent to it; nil for a bucket.
	To *Destination `json:",omitempty"`
	// From is another cluster's node that a restore reads from; nil for a bucket.
	From *Sender `json:",omitempty"`
}

// DataTime returns the point in time whose data a backup contains.
func (t *Transfer) DataTime() time.Time {
	if t.Taken != nil {
		return *t.Taken
	}
	return t.Begun
}

// Destination is what another cluster makes of a snapshot that it is sent.
type Destination struct {
	// Definition, Node, Pool and Group are the other cluster's; empty ones are chosen there.
	Definition        string
	Node, Pool, Group string            `json:",omitempty"`
	Pools             map[string]string `json:",omitempty"`
	DownloadOnly      bool              `json:",omitempty"`
	// Force asks that the data of an existing resource is replaced.
	Force bool `json:",omitempty"`
	// Accepted tells that the other cluster has begun.
	Accepted bool `json:",omitempty"`
	// Linstor is set where LINSTOR controls the other cluster.
	Linstor *LinstorReceiver `json:",omitempty"`
}

// LinstorReceiver is where a node of a LINSTOR cluster waits for a snapshot.
type LinstorReceiver struct {
	// Call is the name of the transfer by which that cluster answers. Nobody else knows it.
	Call string
	// Host and Ports are known once the node waits; the ports by volume number.
	Host  string      `json:",omitempty"`
	Ports map[int]int `json:",omitempty"`
}

// Sender is where another cluster offers a snapshot, for one transfer.
type Sender struct {
	// Cluster is its identity, Meta its description of the snapshot.
	Cluster string
	Meta    []byte
	// Keep is how many snapshots of the transfer's schedule are to stay; 0 keeps all.
	Keep int `json:",omitempty"`
	// Addresses, Port, Fingerprint and Token are those of the node that offers it.
	Addresses          []string
	Port               int
	Fingerprint, Token string
	// Linstor is set where LINSTOR controls the other cluster; there is no offer then.
	Linstor *LinstorSender `json:",omitempty"`
}

// LinstorSender is a LINSTOR cluster that sends a snapshot once it knows where to.
type LinstorSender struct {
	// Remote and Call are its names for this cluster and for the transfer.
	Remote, Call string
	// Told tells that it knows.
	Told bool `json:",omitempty"`
}

// Active tells whether a transfer has not ended.
func (t *Transfer) Active() bool { return t.Phase != TransferDone }

func (w *World) putTransfer(t *Transfer) { w.Transfers.m.Set(Key(t.Definition, t.ID), t) }

// PutTransfer stores a transfer.
func (tx *Tx) PutTransfer(t *Transfer) {
	tx.putTransfer(t)
	tx.record(kindTransfer, Key(t.Definition, t.ID), t)
}

// DeleteTransfer forgets a transfer.
func (tx *Tx) DeleteTransfer(t *Transfer) {
	tx.Transfers.m.Delete(Key(t.Definition, t.ID))
	tx.record(kindTransfer, Key(t.Definition, t.ID), nil)
}
