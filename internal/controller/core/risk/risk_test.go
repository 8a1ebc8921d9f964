package risk

import "testing"

func TestFullPoolIsNoFallback(t *testing.T) {
	const both, second set = 0b11, 0b10
	l := Layout{members: []member{{node: "n1", links: second}, {node: "n2", links: both &^ second}},
		isReplicated: true, running: both, quorate: both, disks: both, attached: both, upToDate: both,
		diskVotes: both, full: second}
	for node, stops := range map[string]bool{"n1": true, "n2": false} {
		if got := l.Without(func(n string) bool { return n == node }); got.Stops() != stops {
			t.Errorf("without %s: %+v", node, got)
		}
	}
}
