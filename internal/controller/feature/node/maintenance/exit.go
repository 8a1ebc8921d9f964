package maintenance

import (
	"cmp"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// returnTimeout limits how long an exit waits for the satellite. The resync has no limit.
	returnTimeout = 30 * time.Minute
	// settleTime is how long a restarted node must stay ready. An upgrade restarts the satellite shortly before the
	// reboot that follows it.
	settleTime = 30 * time.Second
)

// Exit starts the operation that ends the maintenance mode of a node, and returns its ID. The node must be in
// that mode.
func Exit(tx *model.Tx, n *model.Node, in v1.MaintenanceExit) (string, error) {
	if in.Force && in.AfterRestart {
		return "", apierror.New(v1.FailInvalidRequest, "Cannot end the maintenance of node '%s'.", n.Name).
			Because("the fields 'force' and 'after_restart' exclude each other").Fix("Omit one of them.")
	}
	params := model.MaintenanceParams{Force: in.Force, AfterRestart: in.AfterRestart}
	return start(tx, n, kindExit, *n.Maintenance, params), nil
}

func stepExit(tx *model.Tx, op *model.Operation, _ *operation.EffectResult) (time.Duration, error) {
	if cancelIfSuperseded(tx, op) {
		return 0, nil
	}
	satellite := pendingSatellite(tx.World, op)
	isReady := satellite == "" && pendingReplica(tx.World, op.Subject) == ""
	if op.Params.Maintenance.AfterRestart {
		isReady = hasSettled(tx, op, isReady)
	}
	if isReady || op.Params.Maintenance.Force {
		leave(tx, op)
		operation.End(tx, op.ID, nil)
		return 0, nil
	}
	// A failover of the controller during a long resync disconnects the satellite, but must not end the wait.
	st, known := tx.NodeStatus.Get(op.Subject)
	if satellite != "" && known && min(tx.Now.Sub(op.Started), tx.Now.Sub(st.Since)) >= returnTimeout {
		return 0, apierror.New(v1.FailNotConnected, "Node '%s' is still in maintenance mode.", op.Subject).
			Because("it timed out %s", satellite).Fix("Check the node, and run 'node maintenance exit %s'.", op.Subject)
	}
	return pollInterval, nil
}

// hasSettled records since when the node has been ready, and reports whether that is long enough.
func hasSettled(tx *model.Tx, op *model.Operation, isReady bool) bool {
	var since time.Time
	if isReady {
		since = cmp.Or(op.Params.Maintenance.ReadySince, tx.Now)
	}
	if !since.Equal(op.Params.Maintenance.ReadySince) {
		operation.Update(tx, op.ID, func(op *model.Operation) { op.Params.Maintenance.ReadySince = since })
	}
	return isReady && tx.Now.Sub(since).Abs() >= settleTime
}

func exitPhase(w *model.World, op *model.Operation) string {
	return cmp.Or(pendingSatellite(w, op), pendingReplica(w, op.Subject), "checking that the node stays online")
}

func pendingSatellite(w *model.World, op *model.Operation) string {
	n := nodeOf(w, op)
	switch {
	case n == nil || !w.Online(n.Name):
		return "waiting for the node to come online"
	case op.Params.Maintenance.AfterRestart && sessionOf(w, n.Name) == n.Maintenance.Session:
		return "waiting for the satellite to restart"
	}
	return ""
}

// pendingReplica describes a replica on a node that has not caught up yet, or returns "".
func pendingReplica(w *model.World, node string) string {
	for r := range w.ResourcesOn(node) {
		if !isActive(r) {
			continue
		}
		if st, ok := replica.CurrentStatus(w, r); !ok || st.Progress != model.ProgressReady {
			return "waiting for resource '" + r.Definition + "' to come up"
		}
		if r.DRBD == nil {
			continue
		}
		for _, peer := range survivorsOf(w, r) {
			needsLink := replica.HasActiveDisk(r) || replica.HasActiveDisk(peer)
			if needsLink && peer.DRBD != nil && !replica.IsConnected(w, r.Definition, node, peer.Node) {
				return "waiting for resource '" + r.Definition + "' to connect to node '" + peer.Node + "'"
			}
		}
		if replica.HasActiveDisk(r) && !replica.IsUpToDate(w, r) {
			return "waiting for the resync of resource '" + r.Definition + "'"
		}
	}
	return ""
}
