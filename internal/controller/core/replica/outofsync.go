package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// OutOfSyncPair is a volume of two connected, UpToDate replicas for which DRBD's bitmap still marks blocks as
// out of sync.
type OutOfSyncPair struct {
	// A and B are sorted by node name.
	A, B   *model.Resource
	Volume int
	KiB    int64
	Marks  link.MarkState
}

// HasOutOfSyncMarks reports whether a replica has blocks that are marked as out of sync with a peer, for one
// of the given causes.
func HasOutOfSyncMarks(st *model.ResourceStatus, kinds ...link.MarkState) bool {
	if st == nil || st.DRBD == nil {
		return false
	}
	for i := range st.DRBD.Links {
		for _, v := range st.DRBD.Links[i].Volumes {
			if slices.Contains(kinds, v.MarkState) {
				return true
			}
		}
	}
	return false
}

// hasMarksToward reports whether r has out-of-sync marks for a peer although both are connected and UpToDate. That
// includes marks that are too recent for a link.MarkState: they are the only trace of a sync that has ended early.
func hasMarksToward(w *model.World, r, peer *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil || !w.Online(r.Node) {
		return false
	}
	isMarked := func(v link.DRBDPeerVolume) bool {
		own, _ := st.Volume(v.Number)
		areUpToDate := own.DiskState == drbd.DiskUpToDate && v.Disk == drbd.DiskUpToDate
		return areUpToDate && v.Replication == drbd.Established && v.OutOfSyncKiB > 0
	}
	return slices.ContainsFunc(st.DRBD.Links, func(l link.DRBDLink) bool {
		return model.Key(l.Peer) == model.Key(peer.Node) && slices.ContainsFunc(l.Volumes, isMarked)
	})
}

// OutOfSyncPairs lists the out-of-sync blocks that the online nodes of a resource report, once for each pair
// of replicas and volume.
func OutOfSyncPairs(w *model.World, definition string, online func(*model.World, string) bool) []OutOfSyncPair {
	var out []OutOfSyncPair
	for r := range w.Resources.Under(definition) {
		st, ok := w.ResourceStatus.Get(definition, r.Node)
		if !ok || st.DRBD == nil || !online(w, r.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			for _, v := range l.Volumes {
				if v.MarkState == "" {
					continue
				}
				if peer, known := w.Resources.Get(definition, l.Peer); known {
					out = mergePair(out, OutOfSyncPair{
						A:      r,
						B:      peer,
						Volume: v.Number,
						KiB:    v.OutOfSyncKiB,
						Marks:  v.MarkState,
					})
				}
			}
		}
	}
	return out
}

// mergePair adds m to all. If the other end of the connection has already reported the same volume, the two
// reports are merged.
func mergePair(all []OutOfSyncPair, m OutOfSyncPair) []OutOfSyncPair {
	if m.A.Node > m.B.Node {
		m.A, m.B = m.B, m.A
	}
	i := slices.IndexFunc(all, func(o OutOfSyncPair) bool { return o.A == m.A && o.B == m.B && o.Volume == m.Volume })
	if i < 0 {
		return append(all, m)
	}
	all[i].KiB = max(all[i].KiB, m.KiB)
	if m.Marks == link.MarksDiffer || all[i].Marks == link.MarksUnresolved {
		all[i].Marks = m.Marks
	}
	return all
}
