package snapshotting

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Grouped are the snapshots that are being taken together.
func Grouped(w *model.World, group string) []*model.SnapshotDefinition {
	var out []*model.SnapshotDefinition
	for s := range w.Snapshots.All {
		if s.Group == group {
			out = append(out, s)
		}
	}
	return out
}

// Unheard are the nodes that are to take a part of a group's snapshots and have not said yet
// that they know of it.
func Unheard(w *model.World, group string) []string {
	var out []string
	for _, s := range Grouped(w, group) {
		for _, n := range s.Nodes {
			in, _ := desired.Snapshots(w, s.Definition, n.Node)
			st, ok := w.SnapshotStatus.Get(s.Definition, n.Node)
			if (!ok || st.Fingerprint != in.Fingerprint) && !slices.Contains(out, n.Node) {
				out = append(out, n.Node)
			}
		}
	}
	return out
}

// Complete notes that all parts of a snapshot have been taken at one moment.
func Complete(tx *model.Tx, s *model.SnapshotDefinition) {
	next := *s
	next.Group, next.Same, next.Nodes = "", true, slices.Clone(s.Nodes)
	now := tx.Now
	for i := range next.Nodes {
		if next.Nodes[i].Deleting == nil {
			next.Nodes[i].Created = &now
		}
	}
	tx.PutSnapshot(&next)
}

// Abandon gives up a snapshot that could not be taken at one moment on all its nodes.
func Abandon(tx *model.Tx, s *model.SnapshotDefinition) {
	next := *s
	next.Group = ""
	var nodes []string
	for _, n := range s.Nodes {
		nodes = append(nodes, n.Node)
	}
	GiveUp(tx, &next, nodes...)
}

// Reachable tells whether the satellite of a replica can be asked.
func Reachable(w *model.World, r *model.Resource) bool { return w.Online(r.Node) }

// MayWrite tells whether a replica whose satellite is away may be in use: a node that reaches
// its kernel says that it is primary there.
func MayWrite(w *model.World, r *model.Resource) bool {
	for _, o := range replica.Replicas(w, r.Definition) {
		st, ok := w.ResourceStatus.Get(o.Definition, o.Node)
		if !ok || st.DRBD == nil || !w.Online(o.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			if model.Key(l.Peer) == model.Key(r.Node) && l.State == drbd.Connected && l.Role != drbd.RoleSecondary {
				return true
			}
		}
	}
	return false
}
