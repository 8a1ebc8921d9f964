package desired

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// nodeTLS returns the certificates of a node, or nil if the cluster has never asked for TLS.
func nodeTLS(w *model.World, node string) *link.NodeTLS {
	if c := w.Controller(); c == nil || !c.UsesReplicationTLS {
		return nil
	}
	out := &link.NodeTLS{}
	for n := range w.Nodes.All {
		if n.Certificate == nil {
			continue
		}
		out.Trusted = append(out.Trusted, n.Certificate.DER)
		if model.Key(n.Name) == model.Key(node) {
			out.Certificate = n.Certificate.DER
		}
	}
	return out
}

// tlsSwitch returns a replica's part in switching TLS on or off, or nil.
func tlsSwitch(w *model.World, d *model.Definition, r *model.Resource) *link.TLSSwitch {
	s := d.DRBD.TLSSwitch
	if s == nil || (r.Node != s.A && r.Node != s.B) {
		return nil
	}
	other := s.A
	if r.Node == s.A {
		other = s.B
	}
	if peer, ok := w.Resources.Get(d.Name, other); ok && peer.DRBD != nil {
		return &link.TLSSwitch{NodeID: peer.DRBD.NodeID, While: s.While}
	}
	return nil
}
