package scrub

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// MajoritySource returns a node that agrees with a majority in every block, or "" if there is none. A resync
// copies all blocks in which two replicas differ, so a source that is wrong anywhere would spread its damage.
// Among equal candidates, the first node wins. The differences must cover all pairs of nodes.
func MajoritySource(nodes []string, differences []v1.ScrubDifference) (source string) {
	// A block that is written between two comparisons can make a damaged replica agree with a majority, but not
	// with more replicas than a correct one.
	fewest := (len(nodes) + 1) / 2
	for _, node := range nodes {
		if n := mostOpponents(involving(differences, node)); n < fewest {
			source, fewest = node, n
		}
	}
	return source
}

// mostOpponents returns the largest number of differences that include the same block.
func mostOpponents(differences []v1.ScrubDifference) (most int) {
	for _, d := range differences {
		for _, e := range d.Extents { // the maximum is reached at the start of an extent
			includes := func(o v1.Extent) bool { return o.Offset <= e.Offset && e.Offset < end(o) }
			n := 0
			for _, other := range differences {
				if other.Volume == d.Volume && slices.ContainsFunc(other.Extents, includes) {
					n++
				}
			}
			most = max(most, n)
		}
	}
	return most
}

func involving(differences []v1.ScrubDifference, node string) []v1.ScrubDifference {
	return slices.DeleteFunc(slices.Clone(differences), func(d v1.ScrubDifference) bool {
		return d.NodeA != node && d.NodeB != node
	})
}

// differingFrom returns the nodes whose data differs from that of source.
func differingFrom(source string, nodes []string, differences []v1.ScrubDifference) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		return node == source || len(involving(involving(differences, source), node)) == 0
	})
}

// beginComparison records the moment that the results of the next comparison describe.
func (r *run) beginComparison() {
	r.Comparison = model.Comparison{ID: r.tx.NewUUID(), At: r.tx.Now, ResyncStamps: map[string]string{}}
	r.Comparisons++
	for _, node := range r.Nodes {
		r.Comparison.ResyncStamps[node] = r.reportOf(node).ResyncStamp
	}
}

// mayBeResynced reports whether a replica may have received blocks of another replica since a comparison.
func (r *run) mayBeResynced(node string, since model.Comparison) bool {
	report := r.reportOf(node)
	if report == nil || report.ResyncStamp == "" {
		return true
	}
	if since.ID == "" {
		return report.ResyncStamp != link.NeverResynced
	}
	return report.ResyncStamp != since.ResyncStamps[node] // a replica that was added later has no stamp
}

// vote returns the node whose data is confirmed, or why there is none. Earlier candidates are preferred.
//
// A resync copies damage like any other data, so only replicas that have had none since they were last equal vote.
// Replicas that have missed the same writes agree too, and do not vote either.
func (r *run) vote(candidates []string) (source, cause string) {
	differences := r.Result.Differences
	majority := MajoritySource(candidates, differences)
	if majority == "" {
		return "", "no replica agrees with a majority everywhere"
	}
	voters := slices.DeleteFunc(slices.Clone(candidates), func(node string) bool {
		return r.mayBeResynced(node, r.d.Scrubs.Equal) || slices.Contains(r.d.UnverifiedNodes(), node)
	})
	source = MajoritySource(voters, slices.DeleteFunc(slices.Clone(differences), func(d v1.ScrubDifference) bool {
		return !slices.Contains(voters, d.NodeA) || !slices.Contains(voters, d.NodeB)
	}))
	if len(voters) < 2 || source == "" || slices.Contains(differingFrom(majority, candidates, differences), source) {
		excluded := slices.DeleteFunc(slices.Clone(candidates),
			func(n string) bool { return slices.Contains(voters, n) })
		return "", "most replicas agree with " + majority + ", but " + describe.List(excluded) +
			" cannot vote: a resync or a clone since the last clean scrub may have copied damage there"
	}
	if hasMarks(r.tx.World, r.d) {
		return "", "most replicas agree with " + majority + ", but out-of-sync marks suggest missed writes"
	}
	return source, ""
}

// hasMarks reports whether blocks are marked out of sync between connected, UpToDate replicas.
func hasMarks(w *model.World, d *model.Definition) bool {
	return len(replica.OutOfSyncPairs(w, d.Name, (*model.World).Online)) > 0
}
