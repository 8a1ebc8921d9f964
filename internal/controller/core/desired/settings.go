package desired

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Settings returns the DRBD options, addresses and connections that a replica has when it and all of its peers are up.
// The first node is its own. Unlike the instruction, it does not depend on the phase that a replica is in.
func Settings(w *model.World, d *model.Definition, r *model.Resource) *link.DRBD {
	s := newScope(w, d)
	self := s.replica(r)
	out := &link.DRBD{Nodes: []link.DRBDNode{s.nodeEntry(self, membership.IsDiskless(r))}}
	out.Nodes[0].VolumeOptions = s.volumeOptions(self)
	s.setSections(out, self)
	for o := range w.Resources.Under(d.Name) {
		if model.Key(o.Node) == model.Key(r.Node) || o.DRBD == nil || o.Deleting != nil {
			continue
		}
		peer := s.replica(o)
		c, _ := s.connection(self, peer)
		out.Nodes = append(out.Nodes, s.nodeEntry(peer, membership.IsDiskless(o)))
		out.Connections = append(out.Connections, c)
	}
	return out
}
