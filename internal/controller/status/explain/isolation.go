package explain

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// explainIsolation explains why a replica is isolated from its peers.
func explainIsolation(w *model.World, _ *model.Definition, r *model.Resource) (missing, reason, fix string) {
	for _, isolation := range replica.Isolations(w, r) {
		missing = join(missing,
			"it is isolated from "+describe.NodeNames(isolation.Nodes)+" ("+isolation.Reason.Label()+")")
		reason, fix = join(reason, isolation.Cause), join(fix, isolation.Fix)
	}
	return missing, reason, fix
}

// explainHandshakes explains the connections of a replica that are down because of TLS.
func explainHandshakes(w *model.World, d *model.Definition, r *model.Resource) (missing, reason, fix string) {
	st, ok := w.ResourceStatus.Get(d.Name, r.Node)
	if !ok || st.DRBD == nil || !w.Online(r.Node) {
		return "", "", ""
	}
	for _, l := range st.DRBD.Links {
		if problem := netoptions.HandshakeFailure(w, r.Node, st.DRBD, l); problem != "" {
			missing = join(missing, "the connection to node '"+l.Peer+"'")
			reason = join(reason, "the TLS handshake fails: "+problem)
			fix = join(fix, netoptions.HandshakeCorrection(w, l.Peer))
		}
	}
	return missing, reason, fix
}
