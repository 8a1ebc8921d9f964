package rules

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// arbitratePrimaries decides which of two Primaries continues after they have lost each other. Both have suspended
// their I/O. A decision stands until its node reports that the suspension has ended.
func arbitratePrimaries(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		st, isReporting := drbdStatus(tx.World, r)
		if !isReporting {
			continue
		}
		decision := r.DRBD.Arbitration
		switch {
		case !slices.Contains(st.DRBD.Suspended, drbd.SuspendedForFencing):
			decision = ""
		case decision == "" && st.DRBD.Separation != nil:
			decision = arbitrate(tx.World, r, st)
		}
		if decision != r.DRBD.Arbitration {
			next, settings := *r, *r.DRBD
			settings.Arbitration, next.DRBD = decision, &settings
			tx.PutResource(&next)
		}
	}
}

// drbdStatus returns the report of an online replica.
func drbdStatus(w *model.World, r *model.Resource) (*model.ResourceStatus, bool) {
	st, isLive := replica.LiveDRBDStatus(w, r.Definition, r.Node)
	return st, isLive && r.DRBD != nil
}

// arbitrate returns the decision for a separated replica, or "" if it has to wait.
func arbitrate(w *model.World, r *model.Resource, st *model.ResourceStatus) link.Arbitration {
	decision := link.ArbitrationContinue
	if !st.DRBD.Separation.CanContinue {
		decision = ""
	}
	for _, l := range st.DRBD.Links {
		peer, exists := w.Resources.Get(r.Definition, l.Peer)
		if !exists || peer.DRBD == nil || l.State == drbd.Connected {
			continue
		}
		switch against := arbitrateAgainst(w, st, peer); against {
		case link.ArbitrationYield:
			return against
		case "":
			decision = ""
		case link.ArbitrationContinue: // unless another peer objects
		}
	}
	return decision
}

// arbitrateAgainst returns the decision for a separated replica with regard to one peer that it cannot reach.
func arbitrateAgainst(w *model.World, st *model.ResourceStatus, peer *model.Resource) link.Arbitration {
	other, isReporting := drbdStatus(w, peer)
	yieldIf := func(hasPrecedence bool) link.Arbitration {
		if hasPrecedence {
			return link.ArbitrationYield
		}
		return link.ArbitrationContinue
	}
	switch {
	case peer.DRBD.Arbitration != "":
		return yieldIf(peer.DRBD.Arbitration == link.ArbitrationContinue)
	case !isReporting && !st.DRBD.Separation.IsFirst:
		return arbitrateAgainstSilent(w, st, peer)
	case !isReporting: // it is down, or it waits for a decision
		return link.ArbitrationContinue
	case other.DRBD.Separation != nil:
		return yieldIf(other.DRBD.Separation.CanContinue && comparePrecedence(other, st) > 0)
	case replica.IsConnected(w, st.Definition, peer.Node, st.Node),
		slices.Contains(other.DRBD.Suspended, drbd.SuspendedForFencing): // its report is yet to come
		return ""
	case other.DRBD.Role == drbd.RolePrimary:
		return yieldIf(replica.ReportsQuorum(other))
	}
	// If the peer was the first Primary, it may have continued without the controller, and closed the device since.
	hasData := membership.IsDiskless(peer) || replica.IsUpToDate(w, peer)
	return yieldIf(!st.DRBD.Separation.IsFirst && replica.ReportsQuorum(other) && hasData)
}

// arbitrateAgainstSilent returns the decision for a second Primary with regard to a peer that does not report. That
// peer may have been the first, and have continued without the controller, even if it is down now.
func arbitrateAgainstSilent(w *model.World, st *model.ResourceStatus, peer *model.Resource) link.Arbitration {
	d, _ := w.Definitions.Get(peer.Definition)
	separation := st.DRBD.Separation
	isOutlasting := slices.Contains(separation.OutlastingIDs, peer.DRBD.NodeID)
	switch {
	case isOutlasting && hasDiskBeside(w, st):
		return link.ArbitrationYield
	case len(separation.OutlastingIDs) > 0: // the peer had no data to continue with, or was not Primary
		return link.ArbitrationContinue
	case w.Online(peer.Node) || replica.IsNodeUndecided(w, peer.Node):
		return ""
	case !replica.UsesQuorum(w, d) && st.DRBD.Role != drbd.RolePrimary:
		// A node that has closed the device is as free to open it as any other without quorum.
		return link.ArbitrationContinue
	case replica.UsesQuorum(w, d) && separation.IsRecent && isMissedByAll(w, st, peer):
		return link.ArbitrationContinue
	}
	return ""
}

// hasDiskBeside reports whether the resource of a replica has a disk on another node.
func hasDiskBeside(w *model.World, st *model.ResourceStatus) bool {
	for r := range w.Resources.Under(st.Definition) {
		if model.Key(r.Node) != model.Key(st.Node) && !membership.IsDiskless(r) {
			return true
		}
	}
	return false
}

// isMissedByAll reports whether all nodes that a replica reaches are known to have lost a peer too.
func isMissedByAll(w *model.World, st *model.ResourceStatus, peer *model.Resource) bool {
	return !slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
		return l.State == drbd.Connected && !replica.IsUpWithoutPeer(w, st.Definition, l.Peer, peer.Node)
	})
}

// comparePrecedence returns a positive number if the separated replica a continues rather than b. A live migration
// cannot finish while its source is suspended, so the virtual machine is on the node that opened the device first.
func comparePrecedence(a, b *model.ResourceStatus) int {
	rank := func(st *model.ResourceStatus) int {
		switch s := st.DRBD.Separation; {
		case !s.CanContinue:
			return 0
		case st.DRBD.Role != drbd.RolePrimary:
			return 1
		case !s.IsFirst:
			return 2
		}
		return 3
	}
	byAge := 0
	if a.InUseSince != nil && b.InUseSince != nil {
		byAge = b.InUseSince.Compare(*a.InUseSince)
	}
	return cmp.Or(rank(a)-rank(b), byAge, cmp.Compare(model.Key(b.Node), model.Key(a.Node)))
}
