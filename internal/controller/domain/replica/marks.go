package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// MarkedPair is a volume of two connected, IsUpToDate replicas that has blocks marked as out of sync.
type MarkedPair struct {
	// A and B are sorted by node name.
	A, B   *model.Resource
	Volume int
	KiB    int64
	Marks  link.Marks
}

// HasMarks reports whether a replica has out-of-sync marks of one of the given kinds toward a peer.
func HasMarks(st *model.ResourceStatus, kinds ...link.Marks) bool {
	if st == nil || st.DRBD == nil {
		return false
	}
	for i := range st.DRBD.Links {
		for _, v := range st.DRBD.Links[i].Volumes {
			if slices.Contains(kinds, v.Marks) {
				return true
			}
		}
	}
	return false
}

// MarkedPairs lists the out-of-sync marks that the online nodes of a resource report, once for each pair.
func MarkedPairs(w *model.World, definition string, online func(*model.World, string) bool) []MarkedPair {
	var out []MarkedPair
	for r := range w.Resources.Under(definition) {
		st, ok := w.ResourceStatus.Get(definition, r.Node)
		if !ok || st.DRBD == nil || !online(w, r.Node) {
			continue
		}
		for _, l := range st.DRBD.Links {
			for _, v := range l.Volumes {
				if v.Marks == "" {
					continue
				}
				if peer, known := w.Resources.Get(definition, l.Peer); known {
					out = mergeMarked(out, MarkedPair{
						A:      r,
						B:      peer,
						Volume: v.Number,
						KiB:    v.OutOfSyncKiB,
						Marks:  v.Marks,
					})
				}
			}
		}
	}
	return out
}

// mergeMarked merges the report from one end of a connection with the report from the other end.
func mergeMarked(all []MarkedPair, m MarkedPair) []MarkedPair {
	if m.A.Node > m.B.Node {
		m.A, m.B = m.B, m.A
	}
	i := slices.IndexFunc(all, func(o MarkedPair) bool { return o.A == m.A && o.B == m.B && o.Volume == m.Volume })
	if i < 0 {
		return append(all, m)
	}
	all[i].KiB = max(all[i].KiB, m.KiB)
	if m.Marks == link.MarksDiffer || all[i].Marks == link.MarksUnresolved {
		all[i].Marks = m.Marks
	}
	return all
}
