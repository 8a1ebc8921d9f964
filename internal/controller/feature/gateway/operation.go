package gateway

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	kindName    = "gateway"
	goalDeleted = "deleted"
)

func workflow() operation.Workflow {
	return operation.Workflow{
		Name:  "serve gateway targets",
		Waits: waits,
		Kinds: []operation.Kind{{Name: kindName, Step: step, Undo: func(*model.Tx, *model.Operation) {}, Phase: phase}},
	}
}

func waits(w *model.World, d *model.Definition) []operation.Wait {
	for t := range w.Targets.All {
		if t.Deleting != nil && t.Definition == d.Name && d.Deleting == nil {
			return []operation.Wait{{Object: DisplayName(t.Kind, t.ID), Desired: "deleted",
				Missing: "the deletion of its resource", Reason: cmp.Or(snapshotReason(w, t),
					"the nodes must stop its services first")}}
		}
	}
	return nil
}

// snapshotReason names a snapshot that blocks the deletion of a target, or returns "".
func snapshotReason(w *model.World, t *model.Target) string {
	for s := range w.UserSnapshots(t.Definition) {
		if t.Deleting != nil && s.Deleting == nil && s.ScheduledAt == nil {
			return "snapshot '" + s.Name + "' of resource '" + t.Definition + "' must be deleted first"
		}
	}
	return ""
}

// Start starts the operation for a change to a target, and returns its ID. It cancels the earlier operations
// that wait for another state of the target.
func Start(tx *model.Tx, t *model.Target) string {
	next := *t
	next.Generation++
	tx.PutTarget(&next)
	for _, op := range slices.Collect(tx.Operations.All) {
		sameTarget := op.Kind == kindName && op.Resources[0] == t.Definition
		if op.Running() && sameTarget && op.Params.Gateway.Goal != goal(t) {
			supersede(tx, op)
		}
	}
	op := model.Operation{ID: tx.NewUUID(), Kind: kindName, Resources: []string{t.Definition},
		Subject: string(t.Kind) + " " + t.ID,
		Params: model.OperationParams{Gateway: model.GatewayParams{Kind: string(t.Kind), ID: t.ID, Goal: goal(t),
			IsStop: t.StoppedGeneration == next.Generation}},
		// The request reports a failure, and the alert "service" covers a target that is not served.
		Background: true, NoAlert: true}
	operation.Start(tx, op)
	return op.ID
}

// supersede ends an operation whose goal no longer applies. It is shown as canceled.
func supersede(tx *model.Tx, op *model.Operation) {
	operation.Update(tx, op.ID, func(op *model.Operation) { op.Canceled = true })
	operation.End(tx, op.ID, nil)
}

func goal(t *model.Target) string {
	switch {
	case t.Deleting != nil:
		return goalDeleted
	case t.Stopped:
		return "stopped"
	}
	return "served"
}

func step(tx *model.Tx, op *model.Operation, _ *operation.EffectResult) (time.Duration, error) {
	t, exists := tx.Targets.Get(op.Params.Gateway.Kind, op.Params.Gateway.ID)
	switch {
	case !exists && op.Params.Gateway.Goal != goalDeleted:
		supersede(tx, op) // for example, the target was reverted to an external file
		return 0, nil
	case op.Params.Gateway.IsStop && len(nodesMissingStop(tx.World, t)) > 0 && IsStopped(tx.World, t):
		return 0, missedStopError(t, nodesMissingStop(tx.World, t))
	case !exists:
		operation.End(tx, op.ID, nil)
		return 0, nil
	case IsSettled(tx.World, t):
		recordStop(tx, t)
		operation.End(tx, op.ID, nil)
		return 0, nil
	case t.ShouldRun() && isRejectedByAll(tx.World, t):
		return 0, StateError(tx.World, t, "no node can serve it")
	}
	return 0, nil
}

// recordStop stores that all nodes have stopped a target, because their reports end with their connections.
func recordStop(tx *model.Tx, t *model.Target) {
	if t.Stopped && !t.IsStopConfirmed && len(unconfirmedNodes(tx.World, t)) == 0 {
		next := *t
		next.IsStopConfirmed = true
		tx.PutTarget(&next)
	}
}

func missedStopError(t *model.Target, nodes []string) error {
	return apierror.New(v1.FailNotConnected, "The %s has stopped, but %s could serve it again.",
		DisplayName(t.Kind, t.ID), describe.NodeNames(nodes)).
		Because("an offline node does not know of the stop, and needs no controller to start a target").
		Fix("The stop is stored, and reaches the node when its satellite connects. To exclude the node now, "+
			"run 'resource delete %s %s'.", nodes[0], t.Definition)
}

func phase(w *model.World, op *model.Operation) string {
	t, exists := w.Targets.Get(op.Params.Gateway.Kind, op.Params.Gateway.ID)
	if !exists {
		return ""
	}
	return StateError(w, t, "waiting for the nodes").Cause
}

// StateError returns the error for a target that is not in its desired state. It adds the nodes' problems to cause.
func StateError(w *model.World, t *model.Target, cause string) *apierror.Error {
	state := "is not being served"
	switch {
	case t.Deleting != nil:
		state = "has not been deleted yet"
	case isJustModified(t) && len(unconfirmedNodes(w, t)) > 0:
		state = "may still have its old settings on " + strings.Join(unconfirmedNodes(w, t), ", ")
	case t.Stopped:
		state = "has not stopped yet"
	}
	if activeNode := ActiveNode(w, t); activeNode != "" && !t.ShouldRun() {
		cause += "; node '" + activeNode +
			"' still uses its resource; the satellite log on that node shows which service does not stop"
	}
	if reason := snapshotReason(w, t); reason != "" {
		cause += "; " + reason
	}
	problems := Problems(w, t)
	for _, n := range slices.Sorted(maps.Keys(problems)) {
		cause += "; on node '" + n + "': " + strings.TrimSuffix(problems[n], ".")
	}
	fix := "Fix the problem; the nodes keep retrying."
	for r := range w.Resources.Under(t.Definition) {
		if t.Deleting != nil && !w.Online(r.Node) {
			cause += "; node '" + r.Node + "' is offline, and has yet to delete its replica"
			fix = "Start the satellite; the deletion then continues automatically. " +
				"If the host is permanently lost, run 'node lost " + r.Node + "'."
		}
	}
	return apierror.New(v1.FailUnknownError, "The %s %s.", DisplayName(t.Kind, t.ID), state).Because("%s", cause).
		Fix("%s", fix)
}

// Discard deletes a new target that has failed to start, together with its resource. It fails the operation
// that created the target. Only the waiting request may decide this: later, clients may have written to it.
func Discard(tx *model.Tx, t *model.Target, id string, cause error) {
	operation.End(tx, id, cause)
	MarkDeleting(tx, t)
	t, _ = tx.Targets.Get(string(t.Kind), t.ID)
	Start(tx, t)
}

// CancelDeletion returns a target to its former state if the deletion of its resource has been canceled. A started
// target is served again once the device is closed. It does nothing for other resources.
func CancelDeletion(tx *model.Tx, definition string, cause error) {
	t, ok := tx.TargetOf(definition)
	if !ok || t.Deleting == nil {
		return
	}
	next := *t
	next.Deleting = nil
	next.Generation++
	tx.PutTarget(&next)
	for _, op := range slices.Collect(tx.Operations.All) {
		if op.Running() && op.Kind == kindName && op.Resources[0] == t.Definition {
			operation.End(tx, op.ID, cause)
		}
	}
}

// RestoreExports is the rule that returns a volume to its target if its deletion has been canceled.
func RestoreExports(tx *model.Tx, d *model.Definition) {
	for _, vd := range d.Volumes {
		if vd.Export == nil || vd.Deleting != nil {
			continue
		}
		export := *vd.Export
		vd.Export = nil
		tx.PutVolumeDefinition(d.Name, vd)
		t, ok := tx.TargetOf(d.Name)
		isReplaced := func(v model.TargetVolume) bool {
			return v.Number == export.Number || (v.Path != "" && v.Path == export.Path)
		}
		if !ok || slices.ContainsFunc(t.Volumes, isReplaced) {
			continue
		}
		next := *t
		next.Volumes = append(slices.Clone(t.Volumes), export)
		slices.SortFunc(next.Volumes, func(a, b model.TargetVolume) int { return a.Number - b.Number })
		tx.PutTarget(&next)
	}
}
