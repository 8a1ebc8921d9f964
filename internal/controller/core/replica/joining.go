package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// UnawareNodes returns the nodes that block a new diskful replica from joining, because they have not
// received or cannot apply a configuration that includes it. Writes on such a node could reach the other
// replicas but not the new replica, and DRBD would never detect the difference.
func UnawareNodes(w *model.World, definition, except string) []string {
	rs := Replicas(w, definition)
	var out []string
	for _, r := range rs {
		if model.Key(r.Node) != model.Key(except) && mayBeUnawareOfNewReplica(w, rs, r) {
			out = append(out, r.Node)
		}
	}
	return out
}

func mayBeUnawareOfNewReplica(w *model.World, rs []*model.Resource, r *model.Resource) bool {
	leaving := membership.IsLeaving(r) || r.Inactive
	switch {
	case !w.Online(r.Node) && leaving:
		// A replica without DRBD settings is left over from before a rollback. No current replica has ever had it as a
		// peer, so its writes reach none of them.
		return r.DRBD != nil && !membership.IsExcluded(r)
	case !w.Online(r.Node):
		return isConnectedToAnyPeer(w, r) || !isIsolatedByAll(w, rs, r)
	case leaving || membership.IsJoining(r):
		return mayStillBeUp(w, r)
	}
	return !HasAppliedInstruction(w, r) || mayHaveOutdatedConfig(w, r)
}

// mayHaveOutdatedConfig reports whether an operation has failed on the node of r, so that DRBD on that node
// may not have all the peers it should have. After a failure, the satellite may not have scanned the DRBD
// state.
func mayHaveOutdatedConfig(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.Progress != model.ProgressFailed {
		return !ok
	}
	if st.DRBD == nil || st.DRBD.Role == "" {
		// The satellite did not find the resource in the kernel. Unless a peer is connected to it, it is
		// down, and it can only come up with the current configuration.
		return !IsConfirmedDisconnected(w, r)
	}
	return !st.DRBD.ConfigApplied
}

// isIsolatedByAll reports whether all online, active replicas are isolated from the offline replica.
func isIsolatedByAll(w *model.World, rs []*model.Resource, offline *model.Resource) bool {
	return !slices.ContainsFunc(rs, func(r *model.Resource) bool {
		return r != offline && IsOnlineAndActive(w, r) &&
			!slices.Contains(r.DRBD.Membership.IsolatedFrom(model.IsolationUnawareOfNewReplica), offline.Node)
	})
}

// IsOnlineAndActive reports whether r is neither leaving nor inactive, and its node is online to receive
// configuration changes.
func IsOnlineAndActive(w *model.World, r *model.Resource) bool {
	active := r.DRBD != nil && !membership.IsLeaving(r) && !r.Inactive
	return active && w.Online(r.Node)
}

// IsUnreachable reports whether the node of r is known to be unreachable, both from the controller and from
// DRBD on all online nodes. DRBD on that node may still be running with its old configuration and may
// reconnect to its peers.
func IsUnreachable(w *model.World, r *model.Resource) bool {
	st, ok := w.NodeStatus.Get(r.Node)
	if !ok || slices.Contains([]model.ConnState{model.ConnOnline, model.ConnConnected, model.ConnUnknown}, st.State) {
		return false
	}
	return !slices.ContainsFunc(Replicas(w, r.Definition), func(o *model.Resource) bool {
		if o.Node == r.Node || !w.Online(o.Node) {
			return false
		}
		_, reported := w.ResourceStatus.Get(o.Definition, o.Node)
		return (!reported && !membership.IsJoining(o)) || IsConnected(w, o.Definition, o.Node, r.Node)
	})
}

// mayStillBeUp reports whether a replica that should be down may still be replicating.
func mayStillBeUp(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.Progress == model.ProgressWorking || st.DRBD != nil {
		return true
	}
	return isConnectedToAnyPeer(w, r) || mayHaveOutdatedConfig(w, r)
}

// NodesWithoutQuorum returns the diskful nodes that have no quorum. An empty disk must wait until they have
// quorum again. Otherwise it would resync from their possibly stale data, and its vote could then give quorum
// to that data.
func NodesWithoutQuorum(w *model.World, definition, except string) []string {
	var out []string
	for _, r := range onlineDiskful(w, definition, except) {
		if isWithoutQuorum(w, r) {
			out = append(out, r.Node)
		}
	}
	return out
}

// MissingSources returns the nodes of the other disks if none of them is online with quorum, and they may differ. An
// empty disk must not join then, because it would give a majority to whichever of them returns first.
func MissingSources(w *model.World, r *model.Resource) (nodes []string) {
	hasData := func(vd model.VolumeDefinition) bool { return vd.Initialized && vd.Deleting == nil }
	if d, exists := w.Definitions.Get(r.Definition); !exists || !slices.ContainsFunc(d.Volumes, hasData) {
		return nil
	}
	for o := range w.Resources.Under(r.Definition) {
		if o.Node != r.Node && membership.KeepsReplicatedDisk(o) && o.Created != nil {
			nodes = append(nodes, o.Node)
		}
	}
	if len(nodes) < 2 || hasQuorateDisk(w, r.Definition, r.Node) {
		return nil
	}
	return nodes
}

// hasQuorateDisk reports whether an online node has reported an attached disk that has quorum or needs none.
func hasQuorateDisk(w *model.World, definition, except string) bool {
	return slices.ContainsFunc(onlineDiskful(w, definition, except), func(r *model.Resource) bool {
		st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
		return isKnown && st.DRBD != nil && slices.ContainsFunc(st.Volumes, IsAttached) && ReportsQuorum(st)
	})
}

// IsPartitioned reports whether some diskful nodes have no quorum while others may have it. A replica that
// connects to both partitions at once could read stale data.
func IsPartitioned(w *model.World, definition, except string) bool {
	rs := onlineDiskful(w, definition, except)
	without := slices.DeleteFunc(slices.Clone(rs), func(r *model.Resource) bool { return !isWithoutQuorum(w, r) })
	return len(without) > 0 && len(without) < len(rs)
}

// onlineDiskful returns the active diskful replicas that have joined and whose nodes are online.
func onlineDiskful(w *model.World, definition, except string) []*model.Resource {
	return slices.DeleteFunc(Replicas(w, definition), func(r *model.Resource) bool {
		replicating := HasActiveDisk(r) && !membership.IsJoining(r) && w.Online(r.Node)
		return model.Key(r.Node) == model.Key(except) || !replicating
	})
}

func isWithoutQuorum(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	return ok && !ReportsQuorum(st)
}

// ReportsQuorum reports whether no volume in a report is known to be without quorum.
func ReportsQuorum(st *model.ResourceStatus) bool {
	return !slices.ContainsFunc(st.Volumes, isVolumeWithoutQuorum)
}

// isVolumeWithoutQuorum reports whether a node is known to have no quorum for the volume.
func isVolumeWithoutQuorum(v model.VolumeStatus) bool {
	return v.DRBD != nil && v.DRBD.Quorum != nil && !*v.DRBD.Quorum
}

// HasQuorum reports whether the node of r has applied its current instruction and reports that all disks are
// attached and have quorum.
func HasQuorum(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	running := ok && st.DRBD != nil && w.Online(r.Node)
	return running && HasAppliedInstruction(w, r) && !slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
		return isVolumeWithoutQuorum(v) || IsMissingDisk(v)
	})
}

// IsAttached reports whether DRBD has attached the disk of a volume, regardless of the state of its data.
func IsAttached(v model.VolumeStatus) bool {
	return slices.Contains([]string{drbd.DiskInconsistent, drbd.DiskOutdated, drbd.DiskConsistent, drbd.DiskUpToDate},
		v.DiskState)
}

// IsMissingDisk reports whether a volume has no attached disk although it needs one. A deleted volume needs none, but
// stays listed for as long as any node is offline.
func IsMissingDisk(v model.VolumeStatus) bool { return !v.Deleted && !IsAttached(v) }

// onlineNodesWithDiskHidden returns the online nodes from which the new empty disk of r is still hidden.
func onlineNodesWithDiskHidden(w *model.World, r *model.Resource) []string {
	return slices.DeleteFunc(slices.Clone(r.DRBD.Membership.DiskHiddenFrom), func(node string) bool {
		return !w.Online(node)
	})
}

// StartsEmpty reports whether a joining replica or a new disk starts without any data.
func StartsEmpty(r *model.Resource) bool {
	if IsAddingDisk(r) {
		return !r.MayHaveFormerDisk
	}
	diskful := r.Diskless == model.Diskful && r.Toggle == model.ToggleNone
	return diskful && r.DeletionCount == 0 &&
		!slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.Created })
}

// BlockingNodes returns the nodes that a new diskful replica is waiting for: the nodes that do not know about
// it yet, and the nodes whose quorum must not depend on its vote.
func BlockingNodes(w *model.World, r *model.Resource) (unaware, withoutQuorum []string) {
	if StartsEmpty(r) {
		withoutQuorum = append(NodesWithoutQuorum(w, r.Definition, r.Node), onlineNodesWithDiskHidden(w, r)...)
		if len(withoutQuorum) == 0 {
			withoutQuorum = MissingSources(w, r)
		}
		slices.Sort(withoutQuorum)
		withoutQuorum = slices.Compact(withoutQuorum)
	}
	return UnawareNodes(w, r.Definition, r.Node), withoutQuorum
}

// AwaitedOfflineNode returns an offline node without which the new disk of r cannot be created or join, or "".
func AwaitedOfflineNode(w *model.World, r *model.Resource) string {
	if r.DRBD == nil || (r.Toggle != model.ToggleAddRequested && !membership.IsJoining(r)) {
		return ""
	}
	unaware, withoutQuorum := BlockingNodes(w, r)
	for _, node := range slices.Concat([]string{OfflineSoleDisk(w, r)}, unaware, withoutQuorum) {
		if node != "" && !w.Online(node) && !IsNodeUndecided(w, node) {
			return node
		}
	}
	return ""
}
