package repair

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// withoutCopy tells that a definition has volumes, and no replica with a disk.
func withoutCopy(w *model.World, d *model.Definition) bool {
	volumes := 0
	for _, vd := range d.Volumes {
		if vd.Deleting == nil {
			volumes++
		}
	}
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting == nil && (r.Diskless == model.Diskful || r.Toggle != model.ToggleNone) {
			return false
		}
	}
	return volumes > 0
}

// reported are the findings that need no question to the nodes: no copy is left, a node with
// a copy of its own is away, or a satellite cannot bring its replica to what is wanted.
func reported(w *model.World, d *model.Definition) []v1.DoctorFinding {
	out := outOfSync(w, d)
	if d.Deleting == nil && withoutCopy(w, d) {
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorNoReplica, Nodes: []string{},
			Message: "No node has a copy of the data: the last one is gone, or none was made yet. '" +
				replica.PlaceCommand(w, d) + "' makes new, empty ones."})
	}
	if why := rollback.Blocked(w, d); why != "" {
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorError, Nodes: []string{},
			Message: "The rollback to snapshot '" + d.Rollback.Snapshot + "' is waiting: " + why})
	}
	if nodes := replica.Unreplicated(w, d.Name); nodes != nil {
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorUnreplicated, Nodes: nodes,
			Message: "The layer list has no DRBD: " + describe.NodeNames(nodes) +
				" each have different data, and none of it is redundant."})
	}
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful && !model.HasLayer(r.Stack, v1.LayerTypeDrbd) && !w.Online(r.Node) {
			out = append(out, v1.DoctorFinding{Kind: v1.DoctorUnreachable, Nodes: []string{r.Node},
				Message: fmt.Sprintf("Node '%s' is offline, and no other node replicates the data there: %s.", r.Node, describe.WhyOffline(w, r.Node))})
		}
		if st, ok := w.ResourceStatus.Get(d.Name, r.Node); ok && st.DRBD != nil && st.DRBD.Stalled && w.Online(r.Node) {
			out = append(out, v1.DoctorFinding{Kind: v1.DoctorResync, Nodes: []string{r.Node},
				Message: "A handshake or resync of DRBD is stalled on " + r.Node + ". The satellite reconnects, " +
					"unless the resource is in use there and has only one UpToDate peer: then move or stop its user first. " +
					"If this lasts, run 'drbdadm disconnect --force " + d.Name + "' and 'drbdadm connect " + d.Name +
					"' on the node whose disk is not UpToDate, while the resource is not in use there."})
		}
		if why := failed(w, r); why != nil {
			out = append(out, v1.DoctorFinding{Kind: v1.DoctorError, Nodes: []string{r.Node},
				Message: fmt.Sprintf("Node '%s' cannot do its part: %s %s %s", r.Node, why.Message, why.Cause, why.Correction)})
		}
	}
	return slices.Concat(out, poolProblems(w, d), detachedDisks(w, d))
}

// failed is what keeps an online satellite from its part; nil for nothing.
func failed(w *model.World, r *model.Resource) *v1.ApiCallRc {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || !w.Online(r.Node) || st.Progress != model.ProgressFailed {
		return nil
	}
	return st.Problem
}
