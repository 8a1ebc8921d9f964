package scrubbing

import (
	"slices"
	"strconv"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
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
					for peer := range i {
						if disks[peer][b] != disks[i][b] {
							differences = withDifference(differences, job{0, nodes[peer], nodes[i]},
								[]v1.Extent{{Offset: int64(b) * 4096, Length: 4096}})
						}
					}
				}
			}
			want := slices.IndexFunc(disks, func(d [blocks]int) bool {
				return 2*min(votes[0][d[0]], votes[1][d[1]]) > replicas
			})
			if got := slices.Index(nodes, majoritySource(nodes, differences)); got != want {
				t.Fatalf("disks %v: the source is %d, want %d", disks, got, want)
			}
		}
	}
}

func TestNextRange(t *testing.T) {
	scope := []v1.Extent{{Offset: 5, Length: 1}, {Offset: 8, Length: 2}, {Offset: 100, Length: 25}}
	want := []v1.Extent{{Offset: 5, Length: 5}, {Offset: 100, Length: 10}, {Offset: 110, Length: 10},
		{Offset: 120, Length: 5}}
	var got []v1.Extent
	for r := nextRange(scope, 0, 10); r.Length > 0; r = nextRange(scope, end(r), 10) {
		got = append(got, r)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
