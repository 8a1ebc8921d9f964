package health

import (
	"maps"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// disconnectedNodes returns the online nodes that have no connection to an online peer.
func disconnectedNodes(h Health) (nodes []string) {
	for _, m := range h.members {
		if len(h.disconnectedPeers(m)) > 0 {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// disconnectedPeers returns the online peers to which the connection of m is overdue. Offline nodes and StandAlone
// connections have their own alerts.
func (h Health) disconnectedPeers(m member) (peers []member) {
	if !m.isLinkOverdue() {
		return nil
	}
	for _, l := range m.status.DRBD.Links {
		if l.State == drbd.Connected || l.State == drbd.StandAlone {
			continue
		}
		isPeer := func(o member) bool { return model.Key(o.Node) == model.Key(l.Peer) && o.isLinkOverdue() }
		if i := slices.IndexFunc(h.members, isPeer); i >= 0 {
			peers = append(peers, h.members[i])
		}
	}
	return peers
}

func (f *Collector) addDisconnected(d *model.Definition, h Health) {
	alert := v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
		Message:    "Replication links are down on " + describe.List(h.Disconnected) + ".",
		Cause:      "the nodes are online, but DRBD cannot connect them",
		Correction: "Check the replication network and the firewalls.", Command: "holdfast doctor " + d.Name}
	isolation, isIsolated := h.isolationOfStaleData(f.World)
	if !isIsolated {
		isolation, isIsolated = h.isolationAfterTakeover(f.World)
	}
	if isIsolated {
		alert.Cause = describe.List(isolation.Nodes) + " must not connect: " + isolation.Cause
		alert.Correction, alert.Command = isolation.Fix, "holdfast explain resource "+d.Name
	}
	f.Add("disconnected "+alert.Message+alert.Cause, d.Name, func() v1.Alert { return alert })
}

// isolationAfterTakeover returns such an isolation if these explain all missing connections.
func (h Health) isolationAfterTakeover(w *model.World) (isolation replica.Isolation, ok bool) {
	for _, m := range h.members {
		for _, peer := range h.disconnectedPeers(m) {
			all := append(replica.TakeoverIsolations(w, m.Resource), replica.TakeoverIsolations(w, peer.Resource)...)
			i := slices.IndexFunc(all, func(i replica.Isolation) bool {
				return slices.Contains(i.Nodes, peer.Node) || slices.Contains(i.Nodes, m.Node)
			})
			if i < 0 {
				return isolation, false
			}
			isolation, ok = all[i], true
		}
	}
	return isolation, ok
}

// isolationOfStaleData returns an isolation if all missing connections are withheld from possibly stale data. If any
// other connection is missing too, the network is the more likely cause, and its repair may end the isolation.
func (h Health) isolationOfStaleData(w *model.World) (isolation replica.Isolation, ok bool) {
	isolates := func(m, peer member) bool {
		return membership.IsolationReason(m.Resource, peer.Resource) == membership.PeerMayBeStale
	}
	var isolating *model.Resource
	for _, m := range h.members {
		for _, peer := range h.disconnectedPeers(m) {
			if isolates(m, peer) {
				isolating = m.Resource
			} else if !isolates(peer, m) {
				return isolation, false
			}
		}
	}
	if isolating == nil {
		return isolation, false
	}
	for _, candidate := range replica.Isolations(w, isolating) {
		if candidate.Reason == membership.PeerMayBeStale {
			return candidate, true
		}
	}
	return isolation, false
}

// suspectedSplits returns since when the connections that may be a split brain have been StandAlone, by peer. A failed
// TLS handshake ends before DRBD compares the data, and has its own alert.
func suspectedSplits(st *model.ResourceStatus) map[string]time.Time {
	if st.DRBD == nil || len(st.DRBD.FailedHandshakes) == 0 {
		return st.StandAloneSince
	}
	out := maps.Clone(st.StandAloneSince)
	for _, peer := range st.DRBD.FailedHandshakes {
		delete(out, peer)
	}
	return out
}
