package doctor

import (
	"slices"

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
		l, ok := n.Links[reported.Peer]
		if !ok {
			continue
		}
		l.UsesTLS = reported.TLS
		switch daemon := w.TLSReport(r.Node); {
		case l.UsesTLS && daemon != nil && daemon.Problem != "":
			l.HandshakeProblem = "on " + r.Node + ", " + daemon.Problem
		case slices.Contains(st.DRBD.FailedHandshakes, reported.Peer):
			l.HandshakeProblem = "one of them does not accept the other's certificate, or its tlshd does not work"
		}
		n.Links[reported.Peer] = l
	}
}
