package v1

// OperationState is the state of an Operation.
type OperationState string

// States of an operation. Only OperationRunning can still change.
const (
	OperationRunning   OperationState = "running"
	OperationSucceeded OperationState = "succeeded"
	OperationFailed    OperationState = "failed"
	OperationCanceled  OperationState = "canceled"
)

// RefOperation is the key in ApiCallRc.ObjRefs of the ID of the operation that a request has started.
const RefOperation = "Operation"

// Operation is long-running work, such as a snapshot, a clone or a backup. It is a Holdfast extension.
type Operation struct {
	ID string `json:"id"`
	// Kind is snapshot, clone, rollback, snapshot-restore, snapshot-move, backup, restore, verify,
	// restore-test, delete-backup, gateway, scrub, maintenance-start, maintenance-end, rebuild, drain, move,
	// rebalance, restore-all or trash-purge.
	Kind string `json:"kind"`
	// Subject describes the work, such as "db to db-copy".
	Subject string `json:"subject"`
	// Resources lists the resource definitions that the operation concerns.
	Resources []string `json:"resources"`
	// Requester is the user or the schedule that started the operation.
	Requester string         `json:"requester"`
	State     OperationState `json:"state"`
	// Phase says what a running operation is doing or waiting for.
	Phase string `json:"phase,omitempty"`
	// Progress is set while the operation is transferring data.
	Progress *BackupProgress `json:"progress,omitempty"`
	// Attempts counts the consecutive failures of the controller's requests to a remote. NextAttempt is the Unix
	// time in milliseconds of the next request. Both are 0 unless the operation is waiting for that.
	Attempts    int   `json:"attempts,omitempty"`
	NextAttempt int64 `json:"next_attempt,omitempty"`
	// Started and Ended are Unix times in milliseconds. Ended is 0 while the operation is running.
	Started int64 `json:"started"`
	Ended   int64 `json:"ended,omitempty"`
	// Problem is the cause of a failure. It may be set while the operation is still being undone.
	Problem *ApiCallRc `json:"problem,omitempty"`
	// Warnings describe shortcomings of the result, such as a file system that could not be frozen.
	Warnings []ApiCallRc `json:"warnings,omitempty"`
	// Alert is set if the failure is an alert that can be acknowledged.
	Alert bool `json:"alert,omitempty"`
}

// RefCopyTarget is the key in ObjRefs of the message that a clone or a restore is copying data in the
// background. Its value is the name of the new resource.
const RefCopyTarget = "CopyTarget"

// RefSnapshotAlsoOn is the key in ObjRefs of the warning that a snapshot remains on an evacuating node. Its value is
// an online node that has the same data and keeps it.
const RefSnapshotAlsoOn = "SnapshotAlsoOn"

// RefInProgress is the key in ApiCallRc.ObjRefs that marks a warning about a change that the nodes are still making.
const RefInProgress = "InProgress"
