package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Members returns the replicas of a definition in the form that the quorum policy expects.
func Members(w *model.World, definition string) []drbd.Member {
	var out []drbd.Member
	for _, r := range Replicas(w, definition) {
		m := drbd.Member{Node: r.Node, Deleting: r.Deleting != nil, Inactive: r.Inactive || membership.IsJoining(r),
			InUse: IsInUse(w, r), Online: w.Online(r.Node), Client: r.DRBD != nil && r.DRBD.Client}
		switch {
		case IsRemovingDisk(r):
			m.Diskless, m.Tiebreaker = true, r.ToggleTo == model.Tiebreaker
			m.RemovingDisk = !membership.IsCancelingHiddenDisk(r)
		case r.Diskless != model.Diskful:
			// A replica that is getting a disk is an ordinary diskless voter until the disk is added.
			m.Diskless, m.Tiebreaker = true, r.Diskless == model.Tiebreaker && r.Toggle == model.ToggleNone
			m.RemovingDisk = r.MayHaveFormerDisk
		}
		if IsDeletionBlocked(w, r) {
			// A diskless replica whose deletion is blocked but not deferred is still retaining a former disk.
			retainsDisk := m.Diskless && !membership.IsDeletionDeferred(r)
			m.DeletionDeferred = true
			m.RemovingDisk = m.RemovingDisk || retainsDisk
		}
		if st, ok := w.NodeStatus.Get(r.Node); ok && st.Host != nil {
			m.Kernel = drbd.ToolsOf(st.Host.Versions).Kernel
		}
		if n, ok := w.Nodes.Get(r.Node); ok && n.Evicted {
			m.Inactive, m.DeletionDeferred = true, false
		}
		if m.Deleting && IsNodeVacating(w, r.Node) {
			// A deleted replica must not be kept as the tiebreaker on a node that is being vacated.
			m.Inactive = true
		}
		out = append(out, m)
	}
	return out
}

// QuorumInput returns the input of the quorum policy for a definition.
func QuorumInput(w *model.World, d *model.Definition) drbd.QuorumInput {
	in := drbd.QuorumInput{Resource: d.Name, Members: Members(w, d.Name), SetBy: drbd.QuorumByRules,
		Current: d.Props[KeyQuorum], AutoTiebreaker: true}
	if value, isSet := w.UserQuorum(d); isSet {
		in.SetBy, in.UserValue = drbd.QuorumByUser, value
	}
	if v, ok := w.Prop(d, KeyTiebreaker); ok {
		in.AutoTiebreaker = prop.IsTrue(v)
	}
	return in
}

// TiebreakerAdvice says how to get a third vote if no node is available for a tiebreaker.
func TiebreakerAdvice(w *model.World, d *model.Definition) string {
	if node := DepartingVoter(w, d.Name); node != "" && !w.Online(node) && !IsNodeVacating(w, node) {
		return "Start node '" + node + "', or add a node with a satellite and DRBD; either is then used automatically."
	}
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD != nil && r.DRBD.Client {
			return "Give the client a vote with 'resource toggle-disk " + r.Node + " " + d.Name + " --diskless'."
		}
	}
	for n := range w.Nodes.All {
		if _, hasReplica := w.Resources.Get(d.Name, n.Name); !hasReplica && w.InMaintenance(n.Name) {
			return "End the maintenance of node '" + n.Name + "', or add a node with a satellite and DRBD."
		}
	}
	return "Add a node with a satellite and DRBD; it is then used automatically."
}

// IsOutvoted reports whether other nodes are known to have quorum without r, which therefore cannot serve any data.
func IsOutvoted(w *model.World, r *model.Resource) bool {
	d, exists := w.Definitions.Get(r.Definition)
	if !exists || !UsesQuorum(w, d) || MayBePrimary(w, r) {
		return false
	}
	isUnknown := func(v model.VolumeStatus) bool { return v.DRBD == nil || v.DRBD.Quorum == nil }
	return slices.ContainsFunc(Replicas(w, r.Definition), func(o *model.Resource) bool {
		st, isLive := LiveDRBDStatus(w, o.Definition, o.Node)
		return isLive && len(st.Volumes) > 0 && !slices.ContainsFunc(st.Volumes, isUnknown) && ReportsQuorum(st)
	})
}
