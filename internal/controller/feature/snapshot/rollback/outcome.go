package rollback

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Continue creates as many of a rollback's replicas as is currently possible. If they cannot be created, it
// stores the reason, and a later call retries. The messages contain an error only if the rollback has failed
// permanently. That outcome is stored too, so the transaction must be committed.
func Continue(tx *model.Tx, definition string) ([]v1.ApiCallRc, error) {
	d, ok := tx.Definitions.Get(definition)
	if !ok || d.Rollback == nil {
		return nil, nil
	}
	_, err := recreateReplicas(tx.Trial(), definition)
	if err == nil {
		setBlocked(tx, d, "")
		return recreateReplicas(tx, definition)
	}
	if IsReversible(d) && d.Deleting != nil && !isRecoverable(tx.World, d) {
		failure := failureError(d, errorText(err)).
			Fix("The resource is reverted to its previous data. Roll back to another snapshot, or restore a backup.")
		recordFailure(tx, d, failure)
		revertToSafetySnapshot(tx, d)
		more, err := Continue(tx, definition)
		return append([]v1.ApiCallRc{failure.RC()}, more...), err
	}
	setBlocked(tx, d, errorText(err))
	return []v1.ApiCallRc{{
		RetCode:    v1.WarnNoEffect,
		Message:    "The rollback of resource '" + d.Name + "' is waiting.",
		Cause:      errorText(err),
		Correction: "It continues automatically once the cause is fixed; see 'holdfast status'.",
	}}, nil
}

// IsReversible reports whether a rollback is in progress that can still return to its safety snapshot.
func IsReversible(d *model.Definition) bool {
	return d.Rollback != nil && d.Rollback.SafetySnapshot != "" && d.Rollback.Snapshot != d.Rollback.SafetySnapshot
}

// Cancel makes a reversible rollback start again from its safety snapshot. It fails if a replica that
// already has the target's data is in use.
func Cancel(tx *model.Tx, d *model.Definition) error {
	if d.Rollback.Stopping {
		abandon(tx, d, nil)
		return nil
	}
	safety := &model.SnapshotDefinition{Name: d.Rollback.SafetySnapshot}
	for r := range tx.Resources.Under(d.Name) {
		if r.Deleting == nil && replica.IsInUse(tx.World, r) {
			return rollbackError(d, safety, v1.FailInUse, "it is in use on node '"+r.Node+"'",
				"Unmount it or stop the application that uses it.")
		}
	}
	revertToSafetySnapshot(tx, d)
	operation.Update(tx, d.Rollback.Operation, func(op *model.Operation) { op.Canceled, op.Background = true, false })
	return nil
}

func revertToSafetySnapshot(tx *model.Tx, d *model.Definition) {
	deleteReplicas(tx, d, model.Rollback{
		Operation:       d.Rollback.Operation,
		Snapshot:        d.Rollback.SafetySnapshot,
		SafetySnapshot:  d.Rollback.SafetySnapshot,
		MissingReplicas: d.Rollback.MissingReplicas,
	})
}

// BlockedReason returns why a rollback cannot proceed, or "" if nothing is known to block it.
func BlockedReason(w *model.World, d *model.Definition) string {
	if d.Rollback == nil {
		return ""
	}
	if d.Rollback.BlockedReason != "" || d.Rollback.SafetySnapshot == "" {
		return d.Rollback.BlockedReason
	}
	for r := range w.Resources.Under(d.Name) {
		restoring := slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil })
		st, reported := w.ResourceStatus.Get(d.Name, r.Node)
		failed := reported && st.Progress == model.ProgressFailed && st.Problem != nil
		switch online := w.Online(r.Node); {
		case restoring && !online && r.Deleting == nil:
			return "node '" + r.Node + "' is offline"
		case online && failed:
			return "on node '" + r.Node + "': " + strings.TrimSuffix(st.Problem.Message, ".") + ": " + st.Problem.Cause
		}
	}
	return ""
}

// hasRestoredReplica reports whether a replica that is created from the rollback's snapshot still exists.
func hasRestoredReplica(w *model.World, d *model.Definition) bool {
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting == nil && slices.Contains(d.Rollback.RestoredUUIDs, r.UUID) {
			return true
		}
	}
	return false
}

// HasFailed reports whether a snapshot is the safety snapshot of a failed rollback.
func HasFailed(s *model.SnapshotDefinition) bool { return s.Safety != nil && s.Safety.Failure != "" }

// clearFailures ends the alerts of earlier failures, which a new rollback supersedes.
func clearFailures(tx *model.Tx, definition string) {
	for _, s := range slices.Collect(tx.Snapshots.Under(definition)) {
		if !HasFailed(s) {
			continue
		}
		// The user may need the data by now, so only the alert is cleared.
		next := *s
		next.Safety = nil
		tx.PutSnapshot(&next)
	}
}

// recordFailure stores the reason for a failed rollback in its operation and in its safety snapshot, which is
// then kept and raises the alert.
func recordFailure(tx *model.Tx, d *model.Definition, failure *apierror.Error) {
	operation.Update(tx, d.Rollback.Operation, func(op *model.Operation) {
		op.Problem, op.Canceled, op.NoAlert = new(failure.RC()), false, true
	})
	s, ok := tx.Snapshots.Get(d.Name, d.Rollback.SafetySnapshot)
	if !ok || HasFailed(s) {
		return
	}
	next := *s
	next.Safety = &model.SafetyInfo{Target: d.Rollback.Snapshot, Failure: failure.Cause, FailedAt: tx.Now}
	tx.PutSnapshot(&next)
}

// releaseSafetySnapshot deletes the safety snapshot of a rollback whose new replicas are complete. After a failure,
// it keeps the snapshot and records whether the replicas have its data.
func releaseSafetySnapshot(tx *model.Tx, d *model.Definition) {
	s, ok := tx.Snapshots.Get(d.Name, d.Rollback.SafetySnapshot)
	if !ok {
		return
	}
	if !HasFailed(s) && isShipment(tx.World, d) {
		// The sender cannot see the data that it replaces.
		keepForUser(tx, d, s, "A shipment has replaced the data")
		return
	}
	if !HasFailed(s) && IsReversible(d) && maySpreadDamage(tx.World, d) {
		keepForUser(tx, d, s, "The restored data may contain damaged blocks")
		return
	}
	if !HasFailed(s) {
		snapshotting.Abort(tx, s)
		return
	}
	next, safety := *s, *s.Safety
	safety.Restored, next.Safety = !IsReversible(d), &safety
	tx.PutSnapshot(&next)
}

// isShipment reports whether a rollback replaces the data of a resource with that of a forced shipment.
func isShipment(w *model.World, d *model.Definition) bool {
	for t := range w.Transfers.Under(d.Name) {
		if t.Rollback == d.Rollback.Operation && t.From != nil {
			return IsReversible(d)
		}
	}
	return false
}

// maySpreadDamage reports whether a rollback has to read its snapshot on a node where it is suspect.
func maySpreadDamage(w *model.World, d *model.Definition) bool {
	s, ok := w.Snapshots.Get(d.Name, d.Rollback.Snapshot)
	return ok && slices.ContainsFunc(s.Nodes, func(part model.SnapshotNode) bool {
		r, exists := w.Resources.Get(d.Name, part.Node)
		return exists && part.Suspicion != "" && slices.Contains(d.Rollback.RestoredUUIDs, r.UUID)
	})
}

// keepForUser turns a safety snapshot into an ordinary snapshot, which only a user may discard.
func keepForUser(tx *model.Tx, d *model.Definition, s *model.SnapshotDefinition, why string) {
	next := *s
	next.Safety = nil
	tx.PutSnapshot(&next)
	operation.Update(tx, d.Rollback.Operation, func(op *model.Operation) {
		op.Warnings = append(slices.Clone(op.Warnings), v1.ApiCallRc{RetCode: v1.MaskWarn,
			Message:    why + "; snapshot '" + s.Name + "' has the previous data.",
			Correction: "If you do not need it, run 'snapshot delete " + d.Name + " " + s.Name + "'."})
	})
}

func failureError(d *model.Definition, cause string) *apierror.Error {
	return apierror.New(v1.FailNotFoundSnapshot, "The rollback of resource '%s' to snapshot '%s' failed.",
		d.Name, d.Rollback.Snapshot).Because("%s", cause).Ref("RscDfn", d.Name).Ref("Snapshot", d.Rollback.Snapshot)
}

// isRecoverable reports whether the target snapshot can still provide the data, now or when an offline node
// returns. With DRBD, one former disk suffices. Without DRBD, each disk needs its own snapshot.
func isRecoverable(w *model.World, d *model.Definition) bool {
	s, ok := w.Snapshots.Get(d.Name, d.Rollback.Snapshot)
	if !ok {
		return false
	}
	found := false
	for _, r := range formerDisks(w, d) {
		_, held := s.OnNode(r.Node)
		_, _, err := restoring.UsableParts(w, s, []string{r.Node})
		usable := held && (err == nil || !w.Online(r.Node))
		if !usable && r.DRBD == nil {
			return false
		}
		found = found || usable
	}
	return found
}

// formerDisks returns the diskful replicas that a rollback replaces, on nodes that still exist.
func formerDisks(w *model.World, d *model.Definition) []model.Resource {
	return slices.DeleteFunc(slices.Clone(d.Rollback.MissingReplicas), func(r model.Resource) bool {
		_, exists := w.Nodes.Get(r.Node)
		return !exists || r.Diskless != model.Diskful
	})
}

func setBlocked(tx *model.Tx, d *model.Definition, cause string) {
	if d.Rollback.BlockedReason == cause {
		return
	}
	next, rollback := *d, *d.Rollback
	rollback.BlockedReason = cause
	next.Rollback = &rollback
	tx.PutDefinition(&next)
}

func errorText(err error) string {
	if f, ok := apierror.As(err); ok && f.Cause != "" {
		return strings.TrimSuffix(f.Message, ".") + ": " + f.Cause
	}
	return err.Error()
}
