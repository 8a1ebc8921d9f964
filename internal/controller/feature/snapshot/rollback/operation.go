package rollback

import (
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	kindName = "rollback"
	// retryInterval is how often a rollback checks for changes outside its resource, such as free space.
	retryInterval = 10 * time.Second
)

func kind() operation.Kind {
	return operation.Kind{Name: kindName, Step: step, Undo: snapshotting.AbortGroup, Cancel: cancel, Phase: phase}
}

// Start starts the operation for a rollback whose safety snapshot has been requested. transfer is the ID of
// the forced restore that needs the rollback, or empty.
func Start(tx *model.Tx, safety *model.SnapshotDefinition, transfer string) {
	op := newOperation(safety.Group, safety.Definition, safety.Safety.Target)
	op.Effect, op.NoAlert = model.EffectTakeSnapshots, transfer != "" // the restore reports the failure
	op.Params.Rollback = model.RollbackParams{Snapshot: safety.Safety.Target, Safety: safety.Name, Transfer: transfer}
	operation.Start(tx, op)
}

func newOperation(id, definition, snapshot string) model.Operation {
	return model.Operation{ID: id, Kind: kindName, Resources: []string{definition},
		Subject: definition + " to " + snapshot}
}

// ensureOperation starts an operation for a rollback that has none, for example because its database is from an
// older version. Nothing else would continue it.
func ensureOperation(tx *model.Tx, d *model.Definition) *model.Definition {
	if d.Rollback == nil {
		return d
	}
	if op, ok := tx.Operations.Get(d.Rollback.Operation); ok && op.Running() {
		return d
	}
	next, rollback := *d, *d.Rollback
	rollback.Operation, next.Rollback = tx.NewUUID(), &rollback
	tx.PutDefinition(&next)
	operation.Start(tx, newOperation(rollback.Operation, d.Name, rollback.Snapshot))
	return &next
}

// step stops the replicas once the safety snapshot has been taken, and later recreates them. The operation
// is ended by advance.
func step(tx *model.Tx, op *model.Operation, result *operation.EffectResult) (time.Duration, error) {
	if result != nil {
		return retryInterval, begin(tx, op, result)
	}
	if d, ok := tx.Definitions.Get(op.Resources[0]); ok && d.Rollback != nil && d.Deleting != nil {
		if err := keepOpenedDisks(tx, d); err != nil {
			return retryInterval, err
		}
	}
	if now, _ := tx.Operations.Get(op.ID); !op.Background && now.Problem == nil &&
		OldReplicasRemoved(tx.World, op.Resources[0]) {
		operation.Update(tx, op.ID, func(op *model.Operation) { op.Background = true })
	}
	rcs, err := Continue(tx, op.Resources[0])
	for _, rc := range rcs {
		tx.Note(rc)
	}
	return retryInterval, err
}

func begin(tx *model.Tx, op *model.Operation, result *operation.EffectResult) error {
	name := op.Resources[0]
	if id := op.Params.Rollback.Transfer; id != "" {
		t, ok := tx.Transfers.Get(name, id)
		if !ok || t.Phase != model.TransferReplacing {
			kind().Abort(tx, op.ID, nil) // the restore has been aborted
			return nil
		}
		next := *t
		next.Phase = model.TransferRestoring
		tx.PutTransfer(&next)
	}
	if err := snapshotting.CompleteGroup(tx, op.ID, result, name); err != nil {
		return err
	}
	s, ok := tx.Snapshots.Get(name, op.Params.Rollback.Snapshot)
	if !ok {
		return apicall.NotFound(v1.FailNotFoundSnapshot, describe.SnapshotName(name, op.Params.Rollback.Snapshot),
			"RscDfn", name, "Snapshot", op.Params.Rollback.Snapshot)
	}
	d, _ := tx.Definitions.Get(name)
	safety, _ := tx.Snapshots.Get(name, op.Params.Rollback.Safety)
	if err := stopReplicas(tx, d, s, safety, op.ID, result.InUse[model.Key(name)]); err != nil || !result.Simulated {
		return err
	}
	d, _ = tx.Definitions.Get(name)
	return removeReplicas(tx, d, s) // a plan does not wait for the nodes
}

// cancel makes a rollback start again from its safety snapshot, provided that this cannot lose any writes.
func cancel(tx *model.Tx, op *model.Operation) error {
	d, _ := tx.Definitions.Get(op.Resources[0])
	if !IsReversible(d) {
		return operation.TooLateError(op, "the previous data has already been deleted, or is being restored")
	}
	if len(d.Rollback.RestoredUUIDs) > 0 {
		return operation.TooLateError(op, "its new replicas exist and may have been written to").
			Fix("Wait for it. To return to the previous data and lose any such writes, run 'snapshot rollback %s %s'.",
				d.Name, d.Rollback.SafetySnapshot)
	}
	if node := openedOn(tx.World, d); node != "" {
		return operation.TooLateError(op, "its old replica on node '"+node+"' has been opened since it began").
			Fix("%s", Correction(tx.World, d))
	}
	return Cancel(tx, d)
}

// openedOn returns a node on which a replica that the rollback deletes may be open, or "".
func openedOn(w *model.World, d *model.Definition) string {
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting != nil && (replica.IsOpen(w, r) || replica.MayBePrimary(w, r)) {
			return r.Node
		}
	}
	return ""
}

// Correction returns the advice for a rollback that is blocked.
func Correction(w *model.World, d *model.Definition) string {
	if openedOn(w, d) == "" {
		return "Fix the cause; the rollback then continues automatically."
	}
	return "Copy what you need from that device before you close it. It is then deleted, with all writes " +
		"since snapshot '" + d.Rollback.SafetySnapshot + "'."
}

func phase(w *model.World, op *model.Operation) string {
	d, ok := w.Definitions.Get(op.Resources[0])
	if !ok || d.Rollback == nil {
		return ""
	}
	wait := waits(w, d)[0]
	return "waiting for " + wait.Missing + ": " + wait.Reason
}
