package desired

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// addRepairRequests adds the pending repair requests of r to its instruction, with the peers identified by
// node ID.
func addRepairRequests(w *model.World, r *model.Resource, out *link.DRBD) {
	ids := func(names []string) []int {
		var list []int
		for _, n := range names {
			if o, ok := w.Resources.Get(r.Definition, n); ok && membership.IsInPeerConfig(o) {
				list = append(list, o.DRBD.NodeID)
			}
		}
		slices.Sort(list)
		return list
	}
	if r.DRBD.Restart && r.DRBD.RepairRequested != nil {
		out.Restart = r.DRBD.RepairRequested.UnixNano()
	}
	out.Isolate, out.Readmit, out.IsOvertaken = ids(r.DRBD.Isolate), ids(r.DRBD.Readmit), r.DRBD.IsOvertaken
	out.MarkUpToDate, out.Arbitration = r.DRBD.MarkUpToDate, r.DRBD.Arbitration
	out.Reconnect, out.Discard, out.CancelDiscard = ids(r.DRBD.Reconnect), ids(r.DRBD.Discard),
		ids(r.DRBD.RetractDiscard)
}

// scrubTask returns a node's part of a scrub, or nil if it takes part in none.
func scrubTask(w *model.World, s *model.Scrub, node string) *link.ScrubTask {
	switch {
	case s == nil || s.Phase == model.ScrubQueued || !slices.Contains(s.Nodes, node):
		return nil
	case s.TaskNode == node && s.Lineage == w.Lineage():
		return new(s.Task)
	case s.Request.Online:
		return &link.ScrubTask{Digest: s.Digest}
	}
	return &link.ScrubTask{}
}

// digestTask returns the pending task for a part of a scrub's snapshot, or nil.
func digestTask(d *model.Definition, s *model.SnapshotDefinition, part model.SnapshotNode) *link.DigestTask {
	if d == nil || part.Deleting != nil {
		return nil
	}
	if scrub := d.RunningScrub(); scrub != nil && scrub.Snapshot == s.Name {
		return scrub.Digest
	}
	return nil
}
