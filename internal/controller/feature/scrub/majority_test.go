package scrub_test

import (
	"slices"
	"strconv"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/scrub"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestMajoritySource checks all contents of up to four replicas with two blocks against a count of the votes.
func TestMajoritySource(t *testing.T) {
	const blocks, values = 2, 3
	for replicas, combinations := range map[int]int{2: 81, 3: 729, 4: 6561} {
		for n := range combinations {
			disks := make([][blocks]int, replicas)
			var nodes []string
			var votes [blocks][values]int
			var differences []v1.ScrubDifference
			for i := range disks {
				nodes = append(nodes, strconv.Itoa(i))
				for b := range blocks {
					disks[i][b], n = n%values, n/values
					votes[b][disks[i][b]]++
				}
				for peer := range i {
					if extents := differingBlocks(disks[peer][:], disks[i][:]); len(extents) > 0 {
						differences = append(differences,
							v1.ScrubDifference{NodeA: nodes[peer], NodeB: nodes[i], Extents: extents})
					}
				}
			}
			want := slices.IndexFunc(disks, func(d [blocks]int) bool {
				return 2*min(votes[0][d[0]], votes[1][d[1]]) > replicas
			})
			if got := slices.Index(nodes, scrub.MajoritySource(nodes, differences)); got != want {
				t.Fatalf("disks %v: the source is %d, want %d", disks, got, want)
			}
		}
	}
}

func differingBlocks(a, b []int) (extents []v1.Extent) {
	for i := range a {
		if a[i] != b[i] {
			extents = append(extents, v1.Extent{Offset: int64(i) * 4096, Length: 4096})
		}
	}
	return drbd.MergeExtents(extents, drbd.MaxDifferences)
}
