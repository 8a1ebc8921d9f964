package restoring

import (
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const kindName = "snapshot-restore"

func kind() operation.Kind {
	return operation.Kind{Name: kindName, Step: step, Undo: undo, Cancel: cancel, Phase: Phase, Progress: CopyProgress}
}

// Start starts the operation for a restore that copies data, and returns its ID. A restore that shares the
// blocks of its snapshot completes within its request; the ID is then empty.
func Start(tx *model.Tx, s *model.SnapshotDefinition, to *model.Definition) (id string) {
	if len(CopyingReplicas(tx.World, to.Name)) == 0 {
		return ""
	}
	id = tx.NewUUID()
	operation.Start(tx, model.Operation{ID: id, Kind: kindName, Resources: []string{s.Definition, to.Name},
		Subject: s.Name + " of " + s.Definition + " to " + to.Name, Background: true})
	return id
}

func step(tx *model.Tx, op *model.Operation, _ *operation.EffectResult) (time.Duration, error) {
	name, restored := op.Destination(), false
	if err := AdvanceCopy(tx, name); err != nil {
		return 0, err
	}
	for r := range tx.Resources.Under(name) {
		if r.Deleting == nil && isRestoring(r) {
			return 0, nil
		}
		restored = restored || HasData(r)
	}
	if !restored {
		return 0, apierror.New(v1.FailNotFoundResource, "The snapshot was not restored into resource '%s'.", name).
			Because("its replicas were deleted or lost before they had their data").
			Fix("Repeat the command if you still need the resource.").Ref("RscDfn", name)
	}
	if !AwaitsConnections(tx.World, name) {
		operation.End(tx, op.ID, nil)
	}
	return 0, nil
}

// AwaitsConnections reports whether new replicas that have their data still depend on DRBD to connect them.
func AwaitsConnections(w *model.World, definition string) bool {
	return replica.AreConnecting(w, definition) || replica.AreCutOff(w, definition)
}

// HasData reports whether a replica has volumes on a disk that is not being deleted.
func HasData(r *model.Resource) bool {
	return r.Deleting == nil && r.Diskless == model.Diskful && len(r.Volumes) > 0
}

func isRestoring(r *model.Resource) bool {
	return slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil })
}

// undo deletes the replicas if they have never been usable. The definition belongs to the user.
func undo(tx *model.Tx, op *model.Operation) {
	if len(CopyingReplicas(tx.World, op.Destination())) == 0 {
		return
	}
	for _, r := range tx.Resources.AppendUnder(nil, op.Destination()) {
		replica.Delete(tx, r)
	}
}

func cancel(tx *model.Tx, op *model.Operation) error {
	if len(CopyingReplicas(tx.World, op.Destination())) == 0 {
		return operation.TooLateError(op, "the data has been copied, and the resource may be in use")
	}
	kind().Abort(tx, op.ID, nil)
	return nil
}

// CopyProgress implements Kind.Progress for an operation that restores into its second resource.
func CopyProgress(w *model.World, op *model.Operation) *v1.BackupProgress {
	return Progress(w, op.Destination())
}

// Phase implements Kind.Phase for an operation that restores into its second resource.
func Phase(w *model.World, op *model.Operation) string { return Activity(w, op.Destination()) }

// Activity says what the restore into a definition is doing or waiting for.
func Activity(w *model.World, definition string) string {
	if problem := sourceProblem(w, definition); problem != "" {
		return problem
	}
	for r := range w.Resources.Under(definition) {
		if !isRestoring(r) {
			continue
		}
		if !w.Online(r.Node) {
			return "node '" + r.Node + "' is offline"
		}
		if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok && st.Problem != nil {
			return "node '" + r.Node + "' is retrying: " + st.Problem.Cause
		}
	}
	if len(CopyingReplicas(w, definition)) > 0 {
		return "the nodes are copying the data"
	}
	if !replica.AreConnecting(w, definition) && replica.AreCutOff(w, definition) {
		return "the replicas cannot connect to each other; see 'explain resource " + definition + "'"
	}
	return "the nodes are creating the volumes from a snapshot"
}

// warnLostReplicas adds a warning to the operation of a copy that continues without one of its replicas.
func warnLostReplicas(tx *model.Tx, d *model.Definition) {
	for _, old := range CopyingReplicas(tx.Base(), d.Name) {
		r, exists := tx.Resources.Get(d.Name, old.Node)
		if isKept := exists && HasData(r); isKept || len(CopyingReplicas(tx.World, d.Name)) == 0 {
			continue
		}
		warning := v1.ApiCallRc{RetCode: v1.WarnNotFound,
			Message:    "Resource '" + d.Name + "' gets no replica on node '" + old.Node + "'.",
			Cause:      "The replica was deleted or lost during the copy.",
			Correction: "Add a replica with 'resource create' once the data has been copied."}
		isSame := func(rc v1.ApiCallRc) bool { return rc.Message == warning.Message }
		for _, op := range slices.Collect(tx.Operations.All) {
			if slices.Contains(op.Resources, d.Name) && !slices.ContainsFunc(op.Warnings, isSame) {
				operation.Update(tx, op.ID, func(op *model.Operation) {
					op.Warnings = append(slices.Clone(op.Warnings), warning)
				})
			}
		}
	}
}
