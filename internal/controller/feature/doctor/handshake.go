package doctor

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor/diagnose"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// addHandshakes records in n which connections use TLS, and why their handshakes fail.
func addHandshakes(w *model.World, r *model.Resource, n diagnose.NodeFacts) {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil {
		return
	}
	for _, reported := range st.DRBD.Links {
		if l, ok := n.Links[reported.Peer]; ok {
			l.UsesTLS, l.HandshakeProblem = reported.TLS, netoptions.HandshakeProblem(w, r.Node, st.DRBD, reported)
			n.Links[reported.Peer] = l
		}
	}
}

// offlineHandshakeFindings reports the failed handshakes with offline peers, which the diagnosis of pairs omits.
func offlineHandshakeFindings(w *model.World, d *model.Definition) (out []v1.DoctorFinding) {
	for r := range w.Resources.Under(d.Name) {
		st, ok := w.ResourceStatus.Get(d.Name, r.Node)
		if !ok || st.DRBD == nil || !w.Online(r.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			if problem := netoptions.HandshakeFailure(w, r.Node, st.DRBD, l); problem != "" && !w.Online(l.Peer) {
				out = append(out, v1.DoctorFinding{Kind: v1.DoctorDisconnected, Nodes: []string{r.Node, l.Peer},
					Message: diagnose.DescribeHandshake(r.Node, l.Peer, problem) + " " +
						netoptions.HandshakeCorrection(w, l.Peer)})
			}
		}
	}
	return out
}
