package node

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// warnDataLoss returns warnings for the resources of which only a lost node has, or may have, all data.
func warnDataLoss(w *model.World, lostReplicas []*model.Resource) (out []v1.ApiCallRc) {
	var last, diverged []string
	for _, res := range lostReplicas {
		if res.Diskless != model.Diskful || res.EBSInitiator || membership.IsLeaving(res) {
			continue
		}
		others := remainingCopies(w, res)
		wasConnected := func(o *model.Resource) bool {
			return !replica.IsDisconnected(w, res.Definition, res.Node, o.Node)
		}
		switch {
		case len(others) == 0:
			last = append(last, "'"+res.Definition+"'")
		case replica.WasUpToDate(w, res) && !slices.ContainsFunc(others, wasConnected):
			diverged = append(diverged, "'"+res.Definition+"'")
		}
	}
	const code = v1.WarnNotFound | v1.MaskNode | v1.MaskDelete
	const save = "If the host or its disks are still readable, save the volumes before anything is wiped."
	if len(last) > 0 {
		out = append(out, v1.ApiCallRc{RetCode: code, Correction: save + " Otherwise restore a backup.",
			Message: "No UpToDate replica remains of " + strings.Join(last, ", ") + ".",
			Cause:   "The only replica that was known to have all data was on this node."})
	}
	if len(diverged) > 0 {
		out = append(out, v1.ApiCallRc{RetCode: code, Correction: save,
			Message: "Writes to " + strings.Join(diverged, ", ") + " may be lost.",
			Cause:   "The node could accept writes while it was disconnected from the other UpToDate replicas."})
	}
	return out
}

// remainingCopies returns the replicas on other nodes that have the data of res, or are getting it from a snapshot.
func remainingCopies(w *model.World, res *model.Resource) (out []*model.Resource) {
	for o := range w.Resources.Under(res.Definition) {
		remains := o.Node != res.Node && o.Diskless == model.Diskful && o.Deleting == nil
		upToDate := o.DRBD == nil || replica.WasUpToDate(w, o)
		if remains && (o.IsCopying() || (upToDate && replica.HoldSameData(w, res, o))) {
			out = append(out, o)
		}
	}
	return out
}
