package rollback

// A process can open a device after the safety snapshot has found it unused. Its writes would be deleted with the old
// replica, so the rollback fails instead; see replica.CheckStop.

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/quota"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advanceStopping deletes the replicas once no online node has their devices anymore.
func advanceStopping(tx *model.Tx, d *model.Definition) {
	stop := replica.CheckStop(tx.World, tx.Resources.AppendUnder(nil, d.Name))
	if stop.OpenOn != "" {
		abandon(tx, d, openedError(d, stop.OpenOn))
	}
	if !stop.IsComplete {
		return
	}
	if b := replica.UnstoppedWriter(tx.World, d.Name); b != nil {
		abandon(tx, d, rollbackError(d, &model.SnapshotDefinition{Name: d.Rollback.Snapshot}, v1.FailNotConnected,
			b.Cause, b.Correction))
		return
	}
	s, ok := tx.Snapshots.Get(d.Name, d.Rollback.Snapshot)
	if !ok {
		abandon(tx, d, failureError(d, "the snapshot no longer exists").Fix("Roll back to another snapshot."))
		return
	}
	if err := checkRemoval(tx, d, s); err != nil {
		abandon(tx, d, failureError(d, errorText(err)).Fix("Fix the cause, and repeat the command."))
		return
	}
	_ = removeReplicas(tx, d, s) // the check has run it
}

// removeReplicas deletes the stopped replicas, and gives the resource the volumes of the snapshot.
func removeReplicas(tx *model.Tx, d *model.Definition, s *model.SnapshotDefinition) error {
	rollback := *d.Rollback
	rollback.Stopping = false
	clearFailures(tx, d.Name)
	deleteReplicas(tx, d, rollback)
	_, err := alignVolumes(tx, d.Name, s)
	return err
}

// checkRemoval returns why removeReplicas would fail or exceed a quota, or nil.
func checkRemoval(tx *model.Tx, d *model.Definition, s *model.SnapshotDefinition) error {
	trial := tx.Trial()
	if err := removeReplicas(trial, d, s); err != nil {
		return err
	}
	return quota.Check(trial)
}

func openedError(d *model.Definition, node string) *apierror.Error {
	return rollbackError(d, &model.SnapshotDefinition{Name: d.Rollback.Snapshot}, v1.FailInUse,
		"it has been opened on node '"+node+"' since the command started",
		"Unmount it or stop the application that uses it, and repeat the command.").Ref("Node", node)
}

// abandon ends a rollback that has not deleted anything, so that the nodes bring the replicas up again.
func abandon(tx *model.Tx, d *model.Definition, failure *apierror.Error) {
	if safety, ok := tx.Snapshots.Get(d.Name, d.Rollback.SafetySnapshot); ok {
		snapshotting.Abort(tx, safety)
	}
	next := *d
	next.Deleting, next.Rollback = nil, nil
	tx.PutDefinition(&next)
	operation.Update(tx, d.Rollback.Operation, func(op *model.Operation) {
		op.Canceled = failure == nil
		if failure != nil {
			op.Problem = new(failure.RC())
		}
	})
	operation.End(tx, d.Rollback.Operation, nil)
}

// keepOpenedDisks cancels the deletion of the plain volumes that have been opened, and makes the rollback fail.
// Whatever has been deleted by then returns from the safety snapshot.
func keepOpenedDisks(tx *model.Tx, d *model.Definition) error {
	opened := slices.DeleteFunc(slices.Collect(tx.Resources.Under(d.Name)), func(r *model.Resource) bool {
		return r.Deleting == nil || !replica.HasRefusedDeletion(tx.World, r)
	})
	safety, ok := tx.Snapshots.Get(d.Name, d.Rollback.SafetySnapshot)
	// A cancellation is the user's consent to the loss of later writes.
	isCanceled := ok && !IsReversible(d) && !HasFailed(safety)
	if len(opened) == 0 || !ok || isCanceled {
		return nil
	}
	if IsReversible(d) {
		recordFailure(tx, d, openedError(d, opened[0].Node))
	}
	d, err := alignVolumes(tx, d.Name, safety)
	if err != nil {
		return err
	}
	next, rollback := *d, *d.Rollback
	for _, r := range opened {
		if err := undelete(tx, d, r, safety); err != nil {
			return err
		}
		rollback.RestoredUUIDs = append(slices.Clone(rollback.RestoredUUIDs), r.UUID)
	}
	rollback.Snapshot, next.Rollback = safety.Name, &rollback
	tx.PutDefinition(&next)
	return nil
}

// undelete cancels the deletion of a plain replica. Its node restores the volumes that it no longer has.
func undelete(tx *model.Tx, d *model.Definition, r *model.Resource, safety *model.SnapshotDefinition) error {
	trial, live := tx.Trial(), *d
	live.Deleting = nil
	trial.PutDefinition(&live)
	trial.DeleteResource(d.Name, r.Node)
	part, _ := safety.OnNode(r.Node)
	request := restoring.Request{Snapshot: safety, To: &live}
	if _, err := restoring.CreateReplica(trial, request, part, nil, r.Props); err != nil {
		return err
	}
	restored, _ := trial.Resources.Get(d.Name, r.Node)
	next := *r
	next.Deleting, next.Volumes = nil, slices.Clone(restored.Volumes)
	for i, v := range next.Volumes {
		if old, exists := r.Volume(v.Number); exists {
			old.From = v.From
			next.Volumes[i] = old
		}
	}
	tx.PutResource(&next)
	return nil
}
