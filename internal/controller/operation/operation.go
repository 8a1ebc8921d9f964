package operation

import (
	"cmp"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Kind defines how one kind of model.Operation proceeds. Its functions are pure; package runtime calls
// them and executes the effects.
type Kind struct {
	// Name is the value of Operation.Kind. It is part of the API and of the database format.
	Name string
	// Step takes the next step if there is one, and otherwise writes nothing. It is called when the operation,
	// one of its resources, a node or a gateway target has changed, and after the time that it returns, if that
	// is positive. The result is nil unless the operation's effect has just succeeded.
	// Messages for a waiting request go to tx.Note.
	//
	// An error is permanent: the writes of the step are discarded, Undo runs, and the operation fails.
	Step func(tx *model.Tx, op *model.Operation, result *EffectResult) (again time.Duration, err error)
	// Undo removes what the request has created, if the operation fails or is canceled before the result of
	// its effect is stored. The operation already has its Problem, or is marked as canceled.
	Undo func(tx *model.Tx, op *model.Operation)
	// Cancel starts to undo an operation that has no pending effect, or returns why it is too late. It may be
	// nil.
	Cancel func(tx *model.Tx, op *model.Operation) error
	// Phase says what a running operation without a pending effect is doing or waiting for. It may be nil.
	Phase func(w *model.World, op *model.Operation) string
	// Progress returns the progress that the nodes have reported for a phase, or nil. It may be nil.
	Progress func(w *model.World, op *model.Operation) *v1.BackupProgress
}

// EffectResult describes how the snapshots of an operation were taken.
type EffectResult struct {
	// Simulated is set for a plan, in which the effect has not been executed.
	Simulated bool
	// SuspendedFor is how long writes were suspended.
	SuspendedFor time.Duration
	// InUse maps the key of a resource to the nodes on which its device was open.
	InUse map[string][]string
	// NotAtomic lists the resources that consist of several volumes or devices and remained writable while
	// these were snapshotted one after another. Their snapshots may reflect different points in time.
	NotAtomic []string
	// Consistency holds, by resource key, the consistency of the snapshots that are more than crash-consistent.
	Consistency map[string]v1.Consistency
	// FreezeError is the reason why a mounted file system could not be frozen. It is empty if no freeze
	// failed.
	FreezeError string
	// CopiedInUse means that a volume was in use while its pool copied it, which rules out a freeze.
	CopiedInUse bool
}

// Start stores a new operation. The caller sets its ID, kind, resources and subject.
func Start(tx *model.Tx, op model.Operation) {
	op.Requester, op.Started, op.Rev = tx.Actor, tx.Now, tx.Rev
	tx.PutOperation(&op)
}

// Update changes a running operation. It does nothing if the operation has ended or does not exist.
func Update(tx *model.Tx, id string, change func(*model.Operation)) {
	if op, ok := tx.Operations.Get(id); ok && op.Running() {
		next := *op
		change(&next)
		tx.PutOperation(&next)
	}
}

// End ends a running operation. It fails if err is not nil or a Problem was recorded earlier, unless it is
// marked as canceled. Its result supersedes the alerts of earlier operations of its kind for its resources.
func End(tx *model.Tx, id string, err error) {
	Update(tx, id, func(op *model.Operation) {
		op.Ended, op.Effect, op.Params, op.Retry = &tx.Now, "", model.OperationParams{}, nil
		if err != nil {
			op.Problem = ProblemOf(err)
		}
		if op.Canceled {
			return
		}
		for _, old := range slices.Collect(tx.Operations.All) {
			isSameObject := cmp.Or(old.Resources[0], old.Subject) == cmp.Or(op.Resources[0], op.Subject)
			if old.RaisesAlert() && old.Kind == op.Kind && isSameObject {
				Acknowledge(tx, old)
			}
		}
	})
}

// Acknowledge ends the alert of a failed operation.
func Acknowledge(tx *model.Tx, op *model.Operation) {
	next := *op
	next.NoAlert = true
	tx.PutOperation(&next)
}

// ProblemOf converts an error to the form in which an operation stores it.
func ProblemOf(err error) *v1.ApiCallRc {
	f, ok := apierror.As(err)
	if !ok {
		f = apierror.New(v1.FailUnknownError, "The operation failed.").Because("%v", err).
			Fix("Fix the cause and repeat the command.")
	}
	return new(f.RC())
}

// ErrorOf returns why an operation has failed or was canceled, or nil.
func ErrorOf(op *model.Operation) error {
	if op.Canceled {
		return apierror.New(v1.FailUnknownError, "The operation was canceled.").
			Because("another request canceled the %s of %s", op.Kind, op.Subject).
			Fix("Repeat the command if you still need its result.").Ref(v1.RefOperation, op.ID)
	}
	p := op.Problem
	if p == nil {
		return nil
	}
	f := apierror.Error{Code: p.RetCode, Message: p.Message, Cause: p.Cause, Correction: p.Correction,
		Details: p.Details, Refs: p.ObjRefs}
	return f.Ref(v1.RefOperation, op.ID)
}

// Resume takes the step that follows the successful effect of an operation.
func (k Kind) Resume(tx *model.Tx, id string, result EffectResult) (again time.Duration, err error) {
	Update(tx, id, func(op *model.Operation) { op.Effect = "" })
	op, _ := tx.Operations.Get(id)
	return k.Step(tx, op, &result)
}

// Abort undoes and ends an operation. The cause is nil if a user has canceled it.
func (k Kind) Abort(tx *model.Tx, id string, cause error) {
	Update(tx, id, func(op *model.Operation) { op.Canceled = cause == nil })
	End(tx, id, cause)
	op, _ := tx.Operations.Get(id)
	k.Undo(tx, op)
}

// RequestCancel cancels a running operation, or returns why it is too late.
func (k Kind) RequestCancel(tx *model.Tx, op *model.Operation) error {
	switch {
	case op.Effect != "":
		k.Abort(tx, op.ID, nil)
		return nil
	case k.Cancel == nil:
		return TooLateError(op, "this kind of operation cannot be interrupted")
	}
	Update(tx, op.ID, func(op *model.Operation) { op.Canceled = true })
	return k.Cancel(tx, op)
}

// TooLateError returns the error for an operation that can no longer be canceled.
func TooLateError(op *model.Operation, cause string) *apierror.Error {
	return apierror.New(v1.FailInUse, "Cannot cancel the %s of %s.", op.Kind, op.Subject).Because("%s", cause).
		Fix("Wait for it with 'operation wait %s'.", op.ID).Ref(v1.RefOperation, op.ID)
}

// Finished operations are kept for keepFor, and alerts until they are acknowledged, but together at most
// maxFinished. Each is kept for at least minKeep, so that its requester can read the result.
const (
	keepFor     = 7 * 24 * time.Hour
	minKeep     = time.Minute
	maxFinished = 1000
)

// Prune deletes the records of old operations. If there are too many, it deletes scheduled operations first
// and alerts last.
func Prune(tx *model.Tx) {
	var scheduled, requested, alerts []*model.Operation
	for op := range tx.Operations.All {
		switch {
		case op.Running(): // never pruned
		case op.RaisesAlert():
			alerts = append(alerts, op)
		case op.Scheduled:
			scheduled = append(scheduled, op)
		default:
			requested = append(requested, op)
		}
	}
	excess := len(scheduled) + len(requested) + len(alerts) - maxFinished
	for _, class := range [][]*model.Operation{scheduled, requested, alerts} {
		slices.SortFunc(class, func(a, b *model.Operation) int { return a.Ended.Compare(*b.Ended) })
		for _, op := range class {
			age := tx.Now.Sub(*op.Ended)
			expired := age >= keepFor && !op.RaisesAlert()
			if expired || excess > 0 {
				excess--
				if age >= minKeep {
					tx.DeleteOperation(op.ID)
				}
			}
		}
	}
}
