package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// reviewTakeovers decides about the isolations that nodes begin when a diskless Primary is overtaken; see
// link.DRBDReport.StaleClients. Each is either ended, or passed on to all nodes. The decision is the same for all of
// them, so that none is told to isolate a node that another one readmits.
func reviewTakeovers(tx *model.Tx, d *model.Definition) {
	var clients, disks []string
	for _, r := range replicas(tx, d.Name) {
		if st, isReporting := drbdStatus(tx.World, r); isReporting {
			clients, disks = append(clients, st.DRBD.StaleClients...), append(disks, st.DRBD.CutOffDisks...)
		}
	}
	clients = append(clients, trackExcludedClients(tx, d, clients)...)
	clients = slices.DeleteFunc(clients, func(node string) bool { return mayClientReturn(tx.World, d, node) })
	disks = slices.DeleteFunc(disks, func(node string) bool { return mayDiskReturn(tx.World, d, node, clients) })
	isolated := slices.Compact(slices.Sorted(slices.Values(slices.Concat(clients, disks))))
	for _, r := range replicas(tx, d.Name) {
		var isolate, readmit []string
		// An offline node is not told, so that a failover does not change its instruction.
		st, isReporting := drbdStatus(tx.World, r)
		if isReporting {
			isolate = withoutNodes(isolated, r.Node)
			readmit = withoutNodes(slices.Concat(st.DRBD.StaleClients, st.DRBD.CutOffDisks), isolated...)
		}
		putTakeoverDecision(tx, r, isolate, readmit, isReporting && namesNode(clients, r.Node))
	}
}

// trackExcludedClients updates WasOvertakenWhileExcluded, and returns the marked nodes that the peers know again.
func trackExcludedClients(tx *model.Tx, d *model.Definition, reported []string) (nodes []string) {
	all := replicas(tx, d.Name)
	hasPrimary := slices.ContainsFunc(all, func(r *model.Resource) bool {
		st, isReporting := drbdStatus(tx.World, r)
		return isReporting && st.DRBD.Role == drbd.RolePrimary && !membership.IsExcluded(r)
	})
	for _, r := range all {
		if r.DRBD == nil {
			continue
		}
		isMarked := r.DRBD.WasOvertakenWhileExcluded
		if membership.IsExcluded(r) && !membership.IsJoining(r) {
			isMarked = isMarked || namesNode(reported, r.Node) || (hasPrimary && mayBeDisklessPrimary(tx.World, r))
		}
		isMarked = isMarked && !mayClientReturn(tx.World, d, r.Node)
		if isMarked != r.DRBD.WasOvertakenWhileExcluded {
			next, settings := *r, *r.DRBD
			settings.WasOvertakenWhileExcluded, next.DRBD = isMarked, &settings
			tx.PutResource(&next)
		}
		if isMarked && membership.IsInPeerConfig(r) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// mayBeDisklessPrimary assumes the worst if there is no report, as after a restart of the controller.
func mayBeDisklessPrimary(w *model.World, r *model.Resource) bool {
	st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
	mayBePrimary := !isKnown || (st.DRBD != nil && st.DRBD.Role == drbd.RolePrimary)
	return mayBePrimary && membership.IsDiskless(r)
}

func putTakeoverDecision(tx *model.Tx, r *model.Resource, isolate, readmit []string, isOvertaken bool) {
	if r.DRBD == nil {
		return
	}
	hasSameLists := slices.Equal(isolate, r.DRBD.Isolate) && slices.Equal(readmit, r.DRBD.Readmit)
	if hasSameLists && isOvertaken == r.DRBD.IsOvertaken {
		return
	}
	next, settings := *r, *r.DRBD
	settings.Isolate, settings.Readmit, settings.IsOvertaken = isolate, readmit, isOvertaken
	next.DRBD = &settings
	tx.PutResource(&next)
}

func namesNode(nodes []string, node string) bool {
	return slices.ContainsFunc(nodes, func(n string) bool { return model.Key(n) == model.Key(node) })
}

func withoutNodes(nodes []string, excluded ...string) (out []string) {
	for _, node := range nodes {
		if !namesNode(excluded, node) {
			out = append(out, node)
		}
	}
	return out
}

// mayClientReturn reports whether a diskless node is known not to be a Primary with old data. It may also have become
// the rightful Primary again through another disk. Its own report could be too old to prove that, as could that of its
// disk, so the proof must come from a node that knows of the takeover and has quorum.
func mayClientReturn(w *model.World, d *model.Definition, client string) bool {
	if st, isLive := replica.LiveDRBDStatus(w, d.Name, client); isLive && st.DRBD.Role != drbd.RolePrimary {
		return true
	}
	isBehind := func(v link.DRBDPeerVolume) bool { return v.Disk != drbd.DiskUpToDate }
	servesClient := func(l link.DRBDLink) bool {
		hasData := l.State == drbd.Connected && !slices.ContainsFunc(l.Volumes, isBehind)
		return hasData && replica.IsConnected(w, d.Name, l.Peer, client)
	}
	return slices.ContainsFunc(replica.Replicas(w, d.Name), func(r *model.Resource) bool {
		st, isReporting := drbdStatus(w, r)
		isWitness := isReporting && namesNode(st.DRBD.StaleClients, client) && replica.ReportsQuorum(st)
		return isWitness && slices.ContainsFunc(st.DRBD.Links, servesClient)
	})
}

// mayDiskReturn reports whether a disk that has missed a takeover can no longer pass the newer data on to the former
// Primary. That is one of the stale clients, or its replica has been deleted since.
func mayDiskReturn(w *model.World, d *model.Definition, disk string, staleClients []string) bool {
	st, isLive := replica.LiveDRBDStatus(w, d.Name, disk)
	if !isLive {
		return false
	}
	isolated := slices.Concat(st.DRBD.StaleClients, st.DRBD.CutOffDisks) // a client may be getting a disk
	isolatesAll := st.DRBD.ConfigApplied && len(withoutNodes(staleClients, isolated...)) == 0
	if len(staleClients) > 0 && !isolatesAll {
		return false
	}
	return !slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
		peer, exists := w.Resources.Get(d.Name, l.Peer)
		return !exists || !membership.IsInPeerConfig(peer)
	})
}
