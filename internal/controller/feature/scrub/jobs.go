package scrub

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// job compares a volume on node with peer, or resyncs it from peer.
type job struct {
	volume     int
	node, peer string
}

func jobOf(d v1.ScrubDifference) job { return job{d.Volume, d.NodeA, d.NodeB} }

// jobsOf returns the resyncs of the current phase, in order.
func jobsOf(d *model.Definition, s *model.Scrub) (out []job) {
	for _, vd := range d.Volumes {
		for _, pair := range pairsOf(s) {
			out = append(out, job{vd.Number, pair[0], pair[1]})
		}
	}
	return out
}

func pairsOf(s *model.Scrub) (out [][2]string) {
	add := func(node string, peers []string) {
		for _, peer := range peers {
			out = append(out, [2]string{node, peer})
		}
	}
	switch s.Phase {
	case model.ScrubQueued, model.ScrubCompare, model.ScrubConfirm: // these phases resync nothing
	case model.ScrubUnmark:
		for i, node := range s.Nodes { // each end of a connection has marks of its own
			add(node, slices.Delete(slices.Clone(s.Nodes), i, i+1))
		}
	case model.ScrubRepair:
		// The first resync repairs a target. The others clear its marks toward the other correct replicas.
		correct := []string{s.Result.Source}
		for _, node := range s.Nodes {
			if node != s.Result.Source && !slices.Contains(s.Result.Targets, node) {
				correct = append(correct, node)
			}
		}
		for _, target := range s.Result.Targets {
			add(target, correct)
			correct = append(correct, target)
		}
	}
	return out
}

func end(e v1.Extent) int64 { return e.Offset + e.Length }

// withDifference returns a copy of all that includes the extents that a job has found.
func withDifference(all []v1.ScrubDifference, j job, extents []v1.Extent) []v1.ScrubDifference {
	if len(extents) == 0 {
		return all
	}
	all = slices.Clone(all)
	i := slices.IndexFunc(all, func(d v1.ScrubDifference) bool { return jobOf(d) == j })
	if i < 0 {
		i, all = len(all), append(all, v1.ScrubDifference{Volume: j.volume, NodeA: j.node, NodeB: j.peer})
	}
	all[i].Extents = drbd.MergeExtents(slices.Concat(all[i].Extents, extents), drbd.MaxDifferences)
	return all
}
