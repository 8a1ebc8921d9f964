package scrubbing

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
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

// hasShifted reports whether two replicas that differed earlier now agree in a block in which others differ. A write
// would have made all replicas equal, so DRBD has copied one of the two to the other, and their votes are one vote.
func hasShifted(earlier, now []v1.ScrubDifference) bool {
	for _, old := range earlier {
		var same, all []v1.Extent
		for _, d := range now {
			if d.Volume == old.Volume {
				all = append(all, d.Extents...)
			}
			if jobOf(d) == jobOf(old) {
				same = d.Extents
			}
		}
		if slices.ContainsFunc(old.Extents, func(e v1.Extent) bool { return overlaps(all, e) && !overlaps(same, e) }) {
			return true
		}
	}
	return false
}

func overlaps(extents []v1.Extent, e v1.Extent) bool {
	return slices.ContainsFunc(extents, func(o v1.Extent) bool { return o.Offset < end(e) && e.Offset < end(o) })
}
