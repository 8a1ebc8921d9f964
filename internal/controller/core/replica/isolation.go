package replica

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Isolation describes why a replica is isolated from some of its peers.
type Isolation struct {
	Nodes  []string
	Reason membership.Reason
	// Cause and Fix are user-facing text. Fix starts with a capital letter.
	Cause, Fix string
}

// Isolations returns the peers from which r is isolated, grouped by reason.
func Isolations(w *model.World, r *model.Resource) []Isolation {
	if r.DRBD == nil {
		return nil
	}
	var out []Isolation
	for _, reason := range []model.IsolationReason{model.IsolationUnawareOfNewReplica, model.IsolationStaleData,
		model.IsolationUnawareOfRemovedDisk, model.IsolationUnawareOfOwnDisk} {
		if nodes := r.DRBD.Membership.IsolatedFrom(reason); len(nodes) > 0 {
			isolation := Isolation{Nodes: nodes, Reason: membership.Reason(reason)}
			isolation.Cause, isolation.Fix = isolation.Reason.Explain(failedDiskNodes(w, r))
			out = append(out, isolation)
		}
	}
	return append(out, TakeoverIsolations(w, r)...)
}

// TakeoverIsolations returns the isolations that the node of r reports after a takeover from a diskless Primary.
func TakeoverIsolations(w *model.World, r *model.Resource) (out []Isolation) {
	st, isLive := LiveDRBDStatus(w, r.Definition, r.Node)
	if !isLive {
		return nil
	}
	for _, isolation := range []Isolation{{Nodes: st.DRBD.StaleClients, Reason: membership.PeerWasOvertaken},
		{Nodes: st.DRBD.CutOffDisks, Reason: membership.PeerMissedTakeover}} {
		if len(isolation.Nodes) > 0 {
			isolation.Cause, isolation.Fix = isolation.Reason.Explain("")
			out = append(out, isolation)
		}
	}
	return out
}

// failedDiskNodes returns a comma-separated list of the nodes that are isolated from peers because their disk
// has failed. If r has an active disk, only its own node is considered.
func failedDiskNodes(w *model.World, r *model.Resource) string {
	var out []string
	for _, o := range Replicas(w, r.Definition) {
		relevant := model.Key(o.Node) == model.Key(r.Node) || !HasActiveDisk(r)
		diskFailed := HasActiveDisk(o) && prop.IsTrue(o.Props[KeySkipDisk])
		if !relevant || !diskFailed {
			continue
		}
		if o.DRBD != nil && len(o.DRBD.Membership.IsolatedFrom(model.IsolationStaleData)) > 0 {
			out = append(out, o.Node)
		}
	}
	return strings.Join(out, ", ")
}
