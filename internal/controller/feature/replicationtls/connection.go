package replicationtls

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// connection is a connection that differs from the property, according to at least one of its nodes.
type connection struct {
	a, b     string
	wantsTLS bool
}

func (c connection) String() string { return "the connection between '" + c.a + "' and '" + c.b + "'" }

// differing returns the connections of a resource that have to be switched.
func differing(w *model.World, d *model.Definition) (out []connection) {
	for r := range w.Resources.Under(d.Name) {
		report := reportOf(w, d, r.Node)
		if report == nil || !isActive(r) {
			continue
		}
		for i, name := range slices.Concat(report.ClearText, report.StillEncrypted) {
			peer, ok := w.Resources.Get(d.Name, name)
			if !ok || peer == r || !isActive(peer) {
				continue
			}
			c := connection{min(r.Node, peer.Node), max(r.Node, peer.Node), i < len(report.ClearText)}
			if !slices.Contains(out, c) {
				out = append(out, c)
			}
		}
	}
	return out
}

func isActive(r *model.Resource) bool { return !r.Inactive && membership.IsInPeerConfig(r) }

// reportOf returns the last report of a replica, or nil.
func reportOf(w *model.World, d *model.Definition, node string) *link.DRBDReport {
	if st, ok := w.ResourceStatus.Get(d.Name, node); ok {
		return st.DRBD
	}
	return nil
}

// reportsConnection reports whether a node says that it is connected to a peer.
func reportsConnection(w *model.World, d *model.Definition, node, peer string) bool {
	report := reportOf(w, d, node)
	return report != nil && slices.ContainsFunc(report.Links, func(l link.DRBDLink) bool {
		return l.Peer == peer && l.State == drbd.Connected
	})
}

func differs(report *link.DRBDReport, peer string) bool {
	return slices.Contains(report.ClearText, peer) || slices.Contains(report.StillEncrypted, peer)
}
