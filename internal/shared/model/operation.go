package model

import (
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Operation is long-running work that the controller has accepted, such as a clone or a backup. After the
// work has ended, it records the result for a limited time.
type Operation struct {
	// ID also names the operation's snapshot group and its first transfer, if it has them.
	ID   string
	Kind string
	// Resources lists the resource definitions that the operation concerns. The first is the source of the
	// data.
	Resources []string
	// Subject describes the work for users, such as "db to db-copy".
	Subject string
	// Requester is the journal actor that started the operation. Scheduled is set if that was a schedule.
	Requester string
	Scheduled bool `json:",omitempty"`
	// Effect is the action that the controller must execute next, or empty if there is none.
	Effect Effect `json:",omitempty"`
	// Background is set once the request that started the operation no longer waits for it.
	Background bool `json:",omitempty"`
	// Transfer is the ID of the current transfer of the first resource, if the operation has one.
	Transfer string `json:",omitempty"`
	// Retry is set while the operation is waiting for a remote that has failed.
	Retry *Retry `json:",omitempty"`
	// Params holds what the kind needs in later steps. Secrets must be encrypted.
	Params OperationParams `json:",omitzero"`

	Started time.Time
	// Rev is the revision in which the operation was requested. It orders operations with the same start time.
	Rev uint64 `json:",omitempty"`
	// Ended is nil while the operation is running. Problem and Canceled may be set before then, while the
	// operation is being undone.
	Ended    *time.Time    `json:",omitempty"`
	Problem  *v1.ApiCallRc `json:",omitempty"`
	Canceled bool          `json:",omitempty"`
	// Interrupted is set if the Problem is a controller restart or a database outage, so that the same request
	// may well succeed.
	Interrupted bool `json:",omitempty"`
	// Warnings describe shortcomings of the result, such as a file system that could not be frozen.
	Warnings []v1.ApiCallRc `json:",omitempty"`
	// NoAlert is set if a failure raises no alert: a user has acknowledged it, a later operation has
	// superseded it, or a more specific alert covers it.
	NoAlert bool `json:",omitempty"`
}

// Retry records consecutive transient failures.
type Retry struct {
	// Attempts counts the failures, and Cause describes the last.
	Attempts int
	Cause    string
	// Since is the time of the first failure, and Next that of the next attempt.
	Since, Next time.Time
	// Phase is the phase of the transfer. The record does not apply to other phases.
	Phase TransferPhase
}

// Effect names an action that requires I/O. The values are part of the database format.
type Effect string

// EffectTakeSnapshots takes the snapshots of the operation's group at one point in time.
const EffectTakeSnapshots Effect = "take-snapshots"

// Running reports whether the operation has not ended yet.
func (o *Operation) Running() bool { return o.Ended == nil }

// State returns the state of the operation.
func (o *Operation) State() v1.OperationState {
	switch {
	case o.Running():
		return v1.OperationRunning
	case o.Canceled:
		return v1.OperationCanceled
	case o.Problem != nil:
		return v1.OperationFailed
	}
	return v1.OperationSucceeded
}

// RaisesAlert reports whether the operation has failed and still needs attention.
func (o *Operation) RaisesAlert() bool { return o.State() == v1.OperationFailed && !o.NoAlert }

func (w *World) putOperation(o *Operation) { w.Operations.m.set(Key(o.ID), o) }

// PutOperation stores an operation.
func (tx *Tx) PutOperation(o *Operation) {
	tx.putOperation(o)
	tx.record(kindOperation, Key(o.ID), o)
	tx.touchOperation(o.ID)
}

// DeleteOperation removes the record of an operation.
func (tx *Tx) DeleteOperation(id string) {
	tx.Operations.m.delete(Key(id))
	tx.record(kindOperation, Key(id), nil)
}

func (tx *Tx) touchOperation(id string) { tx.touched.Operations = append(tx.touched.Operations, id) }
