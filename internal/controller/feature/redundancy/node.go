package redundancy

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// NodesNeedAttention reports whether MaintainNodes may have something to do, now or after some time.
func NodesNeedAttention(w *model.World) bool {
	return slices.ContainsFunc(slices.Collect(w.Nodes.All), func(n *model.Node) bool {
		_, mayBeEvicted := replica.EvictionTime(w, n)
		return mayBeEvicted || replica.IsNodeVacating(w, n.Name)
	})
}

// MaintainNodes evicts the nodes that have been offline for too long, and continues evictions and evacuations. It
// returns log messages.
func MaintainNodes(tx *model.Tx) []string {
	log := evictOfflineNodes(tx)
	var needs []Need
	for _, n := range slices.Collect(tx.Nodes.All) {
		needs = append(needs, startVacating(tx, n)...)
	}
	return append(log, Meet(tx, needs).Log...)
}

// startVacating returns the needs that the state of a node causes, and starts their operation.
func startVacating(tx *model.Tx, n *model.Node) (needs []Need) {
	kind := vacatingKind(n)
	if kind == "" {
		return nil
	}
	for r := range tx.ResourcesOn(n.Name) {
		if d, ok := tx.Definitions.Get(r.Definition); ok {
			isForOtherNode := func(need Need) bool { return need.node() != n.Name }
			needs = append(needs, slices.DeleteFunc(needsOf(tx.World, d, kind, tx.Now), isForOtherNode)...)
		}
	}
	if len(needs) > 0 {
		ensureOperation(tx, needs[0])
	}
	return needs
}

// vacatingKind returns the kind of operation that empties or replaces a node, or "". A node that is being deleted may
// still hold the last disk of a resource.
func vacatingKind(n *model.Node) string {
	switch {
	case n.Evicted:
		return kindEviction
	case n.Evacuating || n.Deleting != nil:
		return kindEvacuation
	}
	return ""
}

func vacatesNode(kind string) bool { return kind == kindEvacuation || kind == kindEviction }

// ensureOperation returns the ID of the operation that a need belongs to: that of its node, or else of its resource.
func ensureOperation(tx *model.Tx, n Need) string {
	op := model.Operation{Kind: n.Reason, Subject: n.Resource, Resources: []string{n.Resource}, Background: true,
		Scheduled: n.Reason != kindEvacuation}
	if vacatesNode(op.Kind) {
		op.Subject, op.Resources = n.node(), []string{""}
	}
	for _, running := range runningOperations(tx.World) {
		if running.Kind == op.Kind && running.Subject == op.Subject && !running.Canceled {
			return running.ID
		}
	}
	op.ID = tx.NewUUID()
	op.Params.Moves.Count = len(unplanned(tx.World, &op))
	operation.Start(tx, op)
	return op.ID
}

// unplanned returns the resources that the operation of a node has yet to handle, except those that it is copying.
func unplanned(w *model.World, op *model.Operation) (out []*model.Definition) {
	if n, ok := w.Nodes.Get(op.Subject); !ok || vacatingKind(n) != op.Kind || op.Canceled {
		return nil
	}
	for r := range w.ResourcesOn(op.Subject) {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok {
			continue
		}
		isCopying := d.Moves != nil && d.Moves.Operation == op.ID
		if isPending := op.Kind == kindEvacuation || len(evictionNeeds(w, d)) > 0; isPending && !isCopying {
			out = append(out, d)
		}
	}
	return out
}

// idlePhase describes an operation that has no moves at the moment.
func idlePhase(w *model.World, op *model.Operation) string {
	pending := unplanned(w, op)
	for _, d := range pending {
		if d.UnmetNeed != nil {
			return "resource '" + d.Name + "' is blocked: " + d.UnmetNeed.Cause
		}
	}
	if len(pending) > 0 {
		return "waiting for resource '" + pending[0].Name + "'"
	}
	return "finishing"
}

// cancelVacating ends the operation of a node whose state changes. Its resyncs continue.
func cancelVacating(tx *model.Tx, node string) {
	for _, op := range runningOperations(tx.World) {
		if !vacatesNode(op.Kind) || op.Subject != node {
			continue
		}
		for _, d := range planned(tx.World, op.ID) {
			setPlan(tx, d.Name, nil)
		}
		operation.Update(tx, op.ID, func(op *model.Operation) { op.Canceled = true })
		operation.End(tx, op.ID, nil)
	}
}
