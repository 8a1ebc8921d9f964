package health

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// adjustForEviction corrects the health of a resource whose last disks an eviction has deactivated. It is not empty.
func (h *Health) adjustForEviction(w *model.World, d *model.Definition) {
	if h.State != StateEmpty {
		return
	}
	h.evictedDisk = replica.EvictedLastDisk(w, d.Name)
	if h.evictedDisk != nil {
		h.State, h.Desired = StateUnavailable, max(1, requestedCount(w, d, 1))
	}
}

// checkBlockedDisks reports the new disks that wait for an offline node.
func (f *Collector) checkBlockedDisks(d *model.Definition, h Health) {
	for _, m := range h.members {
		if h.Replicas.On(m.Node) != ReplicaBlocked {
			continue
		}
		node := replica.AwaitedOfflineNode(f.World, m.Resource)
		f.Add("blocked by "+node, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
				Message:    "A new replica is waiting for node " + node + ".",
				Cause:      "the node is offline, and may have writes that the new replica would miss",
				Correction: describe.OfflineCorrection(f.World, node),
				Command:    "holdfast explain resource " + d.Name}
		})
	}
}

// addPendingDeletion reports a resource whose last disk, r, still exists only because its node is offline.
func (f *Collector) addPendingDeletion(r *model.Resource) {
	f.Add("deleted "+r.Node+" "+r.Definition, r.Definition, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
			Message:    "The last diskful replica is being deleted.",
			Cause:      "node " + r.Node + " is offline, and deletes the data when it returns",
			Correction: replica.AdviceForDeletedDisk(f.World, r),
			Command:    "holdfast " + replica.UndeleteCommands(f.World, r)[0]}
	})
}

// checkUnseenWrites reports inactive disks that may be ahead of the active ones. An offline node has its own alert.
func (f *Collector) checkUnseenWrites(d *model.Definition) {
	for r := range f.World.Resources.Under(d.Name) {
		if !r.MayHaveUnseenWrites || !r.Inactive || !f.World.Online(r.Node) {
			continue
		}
		f.Add("unseen writes "+r.Node+" "+d.Name, d.Name, func() v1.Alert {
			b := replica.UnseenWrites(f.World, r)
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
				Message: "An inactive disk on node " + r.Node + " may have the latest data.",
				Cause:   b.Cause, Correction: b.Correction,
				Command: "holdfast " + replica.ActivateCommand(f.World, r)}
		})
	}
}
