package v1

// The kinds of doctor findings.
const (
	// DoctorSplitBrain means that two nodes were both written to while disconnected from each other.
	DoctorSplitBrain = "split-brain"
	// DoctorPossibleSplitBrain means that one node has newer data, but the other node may have writes of its
	// own.
	DoctorPossibleSplitBrain = "possible-split-brain"
	// DoctorUnrelated means that two nodes have no data generation in common.
	DoctorUnrelated = "unrelated"
	// DoctorStandAlone means that a connection is StandAlone and no data is at risk.
	DoctorStandAlone = "stand-alone"
	// DoctorDisconnected means that two nodes are trying to connect to each other.
	DoctorDisconnected = "disconnected"
	// DoctorUnreachable means that a node's satellite does not respond.
	DoctorUnreachable = "unreachable"
	// DoctorDown means that the DRBD resource is down on a node.
	DoctorDown = "down"
	// DoctorSuspended means that writes are suspended or rejected.
	DoctorSuspended = "suspended"
	// DoctorDisk means that a disk is not UpToDate and is not being resynchronized.
	DoctorDisk = "disk"
	// DoctorNoUpToDateReplica means that no reachable node has UpToDate data.
	DoctorNoUpToDateReplica = "no-up-to-date-replica"
	// DoctorDisklessMismatch means that a diskless node does not accept any connected replica as UpToDate.
	DoctorDisklessMismatch = "diskless-mismatch"
	// DoctorResync means that DRBD is resynchronizing a disk.
	DoctorResync = "resync"
	// DoctorCopying means that the resource is down because its data is still being copied from a snapshot.
	DoctorCopying = "copying"
	// DoctorNoReplica means that the resource has no diskful replica.
	DoctorNoReplica = "no-replica"
	// DoctorUnreplicated means that the resource has disks on several nodes without replication between them.
	DoctorUnreplicated = "unreplicated"
	// DoctorError means that a satellite cannot bring its replica to the desired state.
	DoctorError = "error"
	// DoctorOutOfSync means that two connected, UpToDate replicas have blocks that are marked out of sync.
	DoctorOutOfSync = "out-of-sync"
	// DoctorStoragePool means that a replica's storage pool is full or unusable.
	DoctorStoragePool = "storage-pool"
)

// DoctorReconnect is the action that reconnects two nodes without discarding data. DRBD determines which
// blocks to copy and in which direction.
const DoctorReconnect = "reconnect"

// DoctorRestart is the action that reconnects two nodes if the first node is diskless and not in use. It
// restarts the DRBD resource on that node, which makes DRBD forget a data generation that no replica has
// anymore.
const DoctorRestart = "restart"

// DoctorMarkUpToDate is the action that marks a node's data UpToDate. It applies if all replicas are
// connected, identical and Outdated.
const DoctorMarkUpToDate = "mark-up-to-date"

// Diagnosis is the doctor's result for one replicated resource.
type Diagnosis struct {
	ResourceName string `json:"resource_name"`
	// Healthy is true if there are no findings.
	Healthy  bool            `json:"healthy"`
	Findings []DoctorFinding `json:"findings"`
	// SafeActions lists the actions that do not discard any written data.
	SafeActions []DoctorAction `json:"safe_actions"`
	// AutoHeal reports whether Holdfast performs the safe actions automatically.
	AutoHeal bool `json:"auto_heal"`
	// Choices lists the options that the user must decide between. Each option keeps the data of one side of
	// a split brain.
	Choices []DoctorChoice `json:"choices"`
	// Pending lists the accepted choices that are waiting for a snapshot of the data to be discarded.
	Pending []DoctorPending `json:"pending,omitempty"`
}

// The phases of a choice that has been accepted but not yet executed.
const (
	// DoctorPhaseSnapshot means that the snapshot of the data to be discarded is being taken.
	DoctorPhaseSnapshot = "snapshot"
	// DoctorPhaseModified means that the data may have changed since the snapshot. Nothing happens until the
	// user repeats the choice.
	DoctorPhaseModified = "modified"
)

// DoctorPending describes a node that will discard its data once that data has been saved in a snapshot.
type DoctorPending struct {
	Node string `json:"node"`
	// Survivors lists the nodes whose data replaces the discarded data.
	Survivors []string `json:"survivors"`
	// Snapshot is the name of the snapshot that preserves the discarded data.
	Snapshot string `json:"snapshot"`
	Phase    string `json:"phase"`
	// Since is the time of the choice in Unix milliseconds.
	Since int64 `json:"since"`
	// WaitingFor describes what has to happen first. Correction describes what to do if it does not happen.
	WaitingFor string `json:"waiting_for,omitempty"`
	Correction string `json:"correction,omitempty"`
}

// DoctorFinding is a problem that the doctor found.
type DoctorFinding struct {
	// Kind is one of the finding kinds, such as DoctorSplitBrain.
	Kind  string   `json:"kind"`
	Nodes []string `json:"nodes"`
	// Message is a human-readable description.
	Message string `json:"message"`
	// Since is the time at which the controller first saw the connection StandAlone, in Unix milliseconds.
	// DRBD does not record when the data diverged.
	Since int64 `json:"since,omitempty"`
	// OutOfSyncKiB is the amount of data that differs, as far as the nodes know. It is nil if no node reports
	// it.
	OutOfSyncKiB *int64 `json:"out_of_sync_kib,omitempty"`
	// Advice lists possible corrections.
	Advice []DoctorAdvice `json:"advice,omitempty"`
}

// DoctorAdvice is a corrective step for the user.
type DoctorAdvice struct {
	Text string `json:"text"`
	// Node is the node on which to perform the step. It is empty if any client of the controller will do.
	Node string `json:"node,omitempty"`
	// Command performs the step. It is empty if no single command does.
	Command string `json:"command,omitempty"`
}

// DoctorAction is an action that can be performed without data loss.
type DoctorAction struct {
	Kind string `json:"kind"`
	Node string `json:"node"`
	Peer string `json:"peer"`
	// Reason explains why no data is lost.
	Reason string `json:"reason"`
	// Situation is an opaque string that identifies the state of the two nodes. Ineffective reports that the
	// action was already tried in the same situation without success, so Holdfast does not repeat it
	// automatically.
	Situation   string `json:"situation,omitempty"`
	Ineffective bool   `json:"ineffective,omitempty"`
}

// DoctorChoice is an option that keeps the data of one node, the survivor, and discards the data of other
// nodes, the victims.
type DoctorChoice struct {
	Survivor string `json:"survivor"`
	// SameData lists the nodes that have the same data as the survivor.
	SameData []string `json:"same_data,omitempty"`
	Victims  []string `json:"victims"`
	// InUse lists the victims that are in use. They must be released first.
	InUse []string `json:"in_use,omitempty"`
	// NoSnapshot explains, for each victim that cannot be snapshotted, why not. The discarded data of such a
	// victim is lost. If NoSnapshot is empty, a snapshot is taken first.
	NoSnapshot []string `json:"no_snapshot,omitempty"`
	// Loss describes the data that is discarded.
	Loss string `json:"loss"`
	// Command is the command line that selects this choice.
	Command string `json:"command"`
}

// DoctorRequest asks the doctor to reconnect the nodes of a resource. Reconnect does so only if no data is
// lost. Survivor does so by discarding the data of the other nodes.
type DoctorRequest struct {
	// Survivor is the node whose data is kept.
	Survivor string `json:"survivor,omitempty"`
	// WithoutSnapshot accepts that the discarded data is not saved in a snapshot.
	WithoutSnapshot bool `json:"without_snapshot,omitempty"`
	Reconnect       bool `json:"reconnect,omitempty"`
}
