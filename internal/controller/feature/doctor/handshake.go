package doctor

import (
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
