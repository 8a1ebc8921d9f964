package doctor

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// hasNoDiskfulReplica reports whether a definition has volumes but no diskful replica.
func hasNoDiskfulReplica(w *model.World, d *model.Definition) bool {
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

// knownFindings returns the findings that follow from the stored state and need no inspection of the nodes.
// For example, no diskful replica is left, a node with unreplicated data is offline, or a satellite cannot
// apply its instruction.
func knownFindings(w *model.World, d *model.Definition) []v1.DoctorFinding {
	out := outOfSyncFindings(w, d)
	if d.Deleting == nil && hasNoDiskfulReplica(w, d) {
		advice := "'" + replica.PlaceCommand(w, d) + "' creates new, empty replicas."
		if r := replica.DeletedOfflineDisk(w, d); r != nil {
			advice = replica.AdviceForDeletedDisk(w, r)
		}
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorNoReplica, Nodes: []string{},
			Message: "No node has a diskful replica: the last one was removed, or none was created yet. " + advice})
	}
	if problem := rollback.BlockedReason(w, d); problem != "" {
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorError, Nodes: []string{},
			Message: "The rollback to snapshot '" + d.Rollback.Snapshot + "' is waiting: " + problem})
	}
	if nodes := replica.UnreplicatedNodes(w, d.Name); nodes != nil {
		out = append(out, v1.DoctorFinding{Kind: v1.DoctorUnreplicated, Nodes: nodes,
			Message: "The layer list has no DRBD: " + describe.NodeNames(nodes) +
				" each have different data, and none of it is redundant."})
	}
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful && !model.HasLayer(r.Stack, v1.LayerTypeDrbd) && !w.Online(r.Node) {
			out = append(out, v1.DoctorFinding{
				Kind:  v1.DoctorUnreachable,
				Nodes: []string{r.Node},
				Message: fmt.Sprintf("Node '%s' is offline, and its data is not replicated to any other node: %s.",
					r.Node, describe.OfflineReason(w, r.Node)),
			})
		}
		st, ok := w.ResourceStatus.Get(d.Name, r.Node)
		stalled := ok && st.DRBD != nil && st.DRBD.Stalled
		if stalled && w.Online(r.Node) {
			out = append(out, v1.DoctorFinding{
				Kind:  v1.DoctorResync,
				Nodes: []string{r.Node},
				Message: "A DRBD handshake or resync is stalled on " + r.Node +
					". The satellite reconnects automatically, " +
					"unless the resource is in use on that node and the node has only one UpToDate peer; " +
					"in that case, " +
					"move or stop the application first. " +
					"If the problem persists, run 'drbdadm disconnect --force " + d.Name +
					"' and 'drbdadm connect " + d.Name +
					"' on the node whose disk is not UpToDate, while the resource is not in use there.",
			})
		}
		if problem := reportedFailure(w, r); problem != nil {
			out = append(out, v1.DoctorFinding{
				Kind:  v1.DoctorError,
				Nodes: []string{r.Node},
				Message: fmt.Sprintf("Node '%s' cannot apply its configuration: %s %s %s",
					r.Node, problem.Message, problem.Cause, problem.Correction),
			})
		}
	}
	return slices.Concat(out, poolFindings(w, d), detachedDiskFindings(w, d), offlineHandshakeFindings(w, d),
		departingVoterFindings(w, d))
}

// departingVoterFindings reports a missing third vote that the inspection skips, because its replica is being deleted.
func departingVoterFindings(w *model.World, d *model.Definition) []v1.DoctorFinding {
	node := replica.DepartingVoter(w, d.Name)
	if node == "" || w.Online(node) || !replica.UsesQuorum(w, d) || len(replica.Replicas(w, d.Name)) > 3 {
		return nil
	}
	return []v1.DoctorFinding{{Kind: v1.DoctorUnreachable, Nodes: []string{node},
		Message: "Node '" + node + "' is offline, so the third vote is missing until it returns. " +
			replica.TiebreakerAdvice(w, d)}}
}

// reportedFailure returns the error that an online satellite has reported for r, or nil.
func reportedFailure(w *model.World, r *model.Resource) *v1.ApiCallRc {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || !w.Online(r.Node) || st.Progress != model.ProgressFailed {
		return nil
	}
	return st.Problem
}
