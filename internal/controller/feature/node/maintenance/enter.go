// Package maintenance implements the operations that enter and exit the maintenance mode of a node.
//
// Invariant: unless the user forces it, a node enters the mode only if every resource stays available without all
// the nodes that are in that mode or offline.
package maintenance

import (
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	kindEnter = "maintenance-start"
	kindExit  = "maintenance-end"
	// moveTimeout limits how long services may take to stop, and to start on another node.
	moveTimeout = 3 * time.Minute
	// pollInterval is needed because the operations are not woken by the reports about replicas.
	pollInterval = time.Second
)

// Workflow returns the workflow for registration in package all.
func Workflow() operation.Workflow {
	enter := operation.Kind{Name: kindEnter, Step: stepEnter, Phase: pendingService, Undo: leave}
	enter.Cancel = func(tx *model.Tx, op *model.Operation) error { enter.Abort(tx, op.ID, nil); return nil }
	// After a failed or canceled exit, the node stays in maintenance mode.
	exit := operation.Kind{Name: kindExit, Step: stepExit, Phase: exitPhase, Undo: func(*model.Tx, *model.Operation) {},
		Cancel: func(tx *model.Tx, op *model.Operation) error { operation.End(tx, op.ID, nil); return nil }}
	return operation.Workflow{Name: "node maintenance", Kinds: []operation.Kind{enter, exit}, Waits: waits}
}

func waits(w *model.World, d *model.Definition) (out []operation.Wait) {
	for r := range w.Resources.Under(d.Name) {
		if w.InMaintenance(r.Node) {
			out = append(out, operation.Wait{Node: r.Node, Object: "node '" + r.Node + "'", Desired: "in service",
				Observed: "in maintenance mode", Missing: "the end of the maintenance",
				Reason:     "until then, no other replica is removed automatically",
				Correction: "When the work is done, run 'node maintenance exit " + r.Node + "'."})
		}
	}
	return out
}

// Enter puts a node into maintenance mode. It returns the ID of the operation that waits for its services to move,
// and warnings about the resources that would be interrupted if the node went offline. The ID is empty if a request
// with an owner finds the node in that mode. A user who enters the mode takes it over from its owner.
func Enter(tx *model.Tx, n *model.Node, in v1.MaintenanceEnter) (id string, warnings []v1.ApiCallRc, err error) {
	switch risks := risksOf(tx.World, n.Name, in.StopUnreplicated); {
	case n.Maintenance != nil && n.Maintenance.Owner == "" && in.Owner == "":
		return "", nil, refusal(n.Name).Because("it is in that mode already").
			Fix("To end it, run 'node maintenance exit %s'.", n.Name)
	case !n.Type.HasSatellite() || n.Type.IsSpecial() || n.Evicted:
		return "", nil, refusal(n.Name).Because("it is evicted, or has no satellite of its own").Fix("See 'node list'.")
	case risks != "" && !in.Force:
		return "", nil, riskError(n.Name, risks)
	case risks != "":
		warnings = append(warnings, v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: risks,
			Message: "Resources are at risk while node '" + n.Name + "' is offline."})
	}
	if n.Maintenance != nil && in.Owner != "" && !isLeaving(tx.World, n) {
		return "", warnings, nil
	}
	services, others := usersOf(tx.World, n.Name)
	params := model.MaintenanceParams{Force: in.Force, StopUnreplicated: in.StopUnreplicated, Services: services}
	if len(others) > 0 {
		warnings = append(warnings, v1.ApiCallRc{RetCode: v1.MaskWarn, Details: summarize(others),
			Message:    "Applications on node '" + n.Name + "' are using resources.",
			Correction: "Move or stop them before you take the node offline."})
	}
	mode := model.Maintenance{Session: sessionOf(tx.World, n.Name), Owner: in.Owner}
	return start(tx, n, kindEnter, mode, params), warnings, nil
}

// isLeaving reports whether an operation is about to end the maintenance mode of a node.
func isLeaving(w *model.World, n *model.Node) bool {
	op, ok := w.Operations.Get(n.Maintenance.Operation)
	return ok && op.Kind == kindExit && op.Running()
}

func refusal(node string) *apierror.Error {
	return apierror.New(v1.FailInUse, "Node '%s' cannot enter maintenance mode.", node).Ref("Node", node)
}

func riskError(node, risks string) error {
	return refusal(node).Because("%s", risks).Fix("Add or repair replicas, or end the maintenance of other nodes. " +
		"To accept the risk, add --force.")
}

// start starts an operation, which supersedes the node's previous operation.
func start(tx *model.Tx, n *model.Node, kind string, mode model.Maintenance, params model.MaintenanceParams) string {
	next := *n
	mode.Operation = tx.NewUUID()
	next.Maintenance = &mode
	tx.PutNode(&next)
	operation.Start(tx, model.Operation{ID: next.Maintenance.Operation, Kind: kind, Subject: n.Name,
		Resources: []string{""}, Background: true, Params: model.OperationParams{Maintenance: params}})
	return next.Maintenance.Operation
}

// nodeOf returns the node of an operation, or nil if the node was deleted or the operation superseded.
func nodeOf(w *model.World, op *model.Operation) *model.Node {
	if n, ok := w.Nodes.Get(op.Subject); ok && n.Maintenance != nil && n.Maintenance.Operation == op.ID {
		return n
	}
	return nil
}

// cancelIfSuperseded reports whether it has canceled the operation.
func cancelIfSuperseded(tx *model.Tx, op *model.Operation) bool {
	if nodeOf(tx.World, op) != nil {
		return false
	}
	operation.Update(tx, op.ID, func(op *model.Operation) { op.Canceled = true })
	operation.End(tx, op.ID, nil)
	return true
}

func leave(tx *model.Tx, op *model.Operation) {
	if n := nodeOf(tx.World, op); n != nil {
		next := *n
		next.Maintenance = nil
		tx.PutNode(&next)
	}
}

func sessionOf(w *model.World, node string) string {
	if st, ok := w.NodeStatus.Get(node); ok && st.Host != nil {
		return st.Host.Session
	}
	return ""
}

// usersOf returns the resources that are in use on a node, by its promoter and by others.
func usersOf(w *model.World, node string) (services, others []string) {
	st, _ := w.NodeStatus.Get(node)
	for r := range w.ResourcesOn(node) {
		switch {
		case !w.Online(node) || !replica.IsInUse(w, r): // nothing to move away
		case slices.Contains(st.Services, r.Definition):
			services = append(services, r.Definition)
		default:
			others = append(others, r.Definition)
		}
	}
	return services, others
}

func stepEnter(tx *model.Tx, op *model.Operation, _ *operation.EffectResult) (time.Duration, error) {
	if cancelIfSuperseded(tx, op) {
		return 0, nil
	}
	var problem error
	params := op.Params.Maintenance
	if pending := pendingService(tx.World, op); pending != "" {
		problem = refusal(op.Subject).Because("it timed out %s", pending).
			Fix("Check the satellites' logs. If drbd-reactor runs the services, evict them with it first.")
	} else if risks := risksOf(tx.World, op.Subject, params.StopUnreplicated); risks != "" && !params.Force {
		problem = riskError(op.Subject, risks) // something has failed since the request
	}
	switch {
	case problem == nil:
		operation.End(tx, op.ID, nil)
	case tx.Now.Sub(op.Started) < moveTimeout:
		return pollInterval, nil
	}
	return 0, problem
}

// pendingService describes a service that has not moved off the node yet, or returns "".
func pendingService(w *model.World, op *model.Operation) string {
	if services, _ := usersOf(w, op.Subject); len(services) > 0 {
		return "waiting for the services of '" + services[0] + "' to stop"
	}
	for _, name := range op.Params.Maintenance.Services {
		isRunning := slices.ContainsFunc(replica.Replicas(w, name), func(r *model.Resource) bool {
			return r.Node != op.Subject && replica.IsInUse(w, r)
		})
		if t, ok := w.TargetOf(name); ok {
			isRunning = gateway.IsSettled(w, t)
		}
		if !isRunning && !op.Params.Maintenance.Force {
			return "waiting for the services of '" + name + "' to start on another node"
		}
	}
	return ""
}
