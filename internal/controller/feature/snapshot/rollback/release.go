package rollback

// A rollback outlasts the outage of a node. What happens to the resource in the meantime takes precedence over the
// replicas that it had before.

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Release keeps a rollback from creating the replica on a node again, because a user deletes it, and reports whether
// it was going to. It fails until the first new replica exists, since the data may have to come from that node.
func Release(tx *model.Tx, d *model.Definition, node string) (wasAwaited bool, err error) {
	isOnNode := func(r model.Resource) bool { return model.Key(r.Node) == model.Key(node) }
	if d.Rollback == nil {
		return false, nil
	}
	wasAwaited = slices.ContainsFunc(d.Rollback.MissingReplicas, isOnNode)
	if _, exists := tx.Resources.Get(d.Name, node); d.Deleting != nil && (exists || wasAwaited) {
		return false, apierror.New(v1.FailInUse, "The %s cannot be deleted now.", describe.ResourceName(d.Name, node)).
			Because("a rollback is replacing the replicas, and may need the snapshots on that node").
			Fix("Repeat the command when the new replicas exist; 'explain resource %s' shows what they wait for.",
				d.Name).
			Ref("RscDfn", d.Name).Ref("Node", node)
	}
	forgetMissing(tx, d, isOnNode)
	return wasAwaited, nil
}

// forgetWithoutSource gives up the missing replicas once no disk remains to sync them from. They would be empty, and
// yet count as the resource's data.
func forgetWithoutSource(tx *model.Tx, d *model.Definition) *model.Definition {
	isSource := func(r *model.Resource) bool { return r.Deleting == nil && r.Diskless == model.Diskful }
	if len(d.Rollback.MissingReplicas) == 0 || slices.ContainsFunc(replica.Replicas(tx.World, d.Name), isSource) {
		return d
	}
	warning := v1.ApiCallRc{RetCode: v1.MaskWarn,
		Message: "Resource '" + d.Name + "' gets no replica on " + describe.NodeNames(awaitedNodes(d)) + ".",
		Cause:   "the rollback has removed its data there, and no other disk remains to sync from"}
	tx.Note(warning)
	operation.Update(tx, d.Rollback.Operation, func(op *model.Operation) {
		op.Warnings = append(slices.Clone(op.Warnings), warning)
	})
	return forgetMissing(tx, d, func(model.Resource) bool { return true })
}

// awaitedNodes returns the nodes on which a rollback has yet to create a replica.
func awaitedNodes(d *model.Definition) (nodes []string) {
	for _, r := range d.Rollback.MissingReplicas {
		nodes = append(nodes, r.Node)
	}
	return nodes
}
