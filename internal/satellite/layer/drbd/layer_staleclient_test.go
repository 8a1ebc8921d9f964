package drbd

import (
	"slices"
	"strings"
	"testing"
)

func TestOvertakenPeers(t *testing.T) {
	// Each event is a node, where L is the local one, and the first letter of its role.
	for events, want := range map[string][]int{
		"3P 3U LP":             {3},
		"3P 3U 2P 2S":          {3},
		"3P 3U":                nil,
		"3P 3S 3U LP":          nil,
		"3P 3U 3P":             nil,
		"3P 3U LP LS 3S":       nil,
		"3P LP 3U LP":          nil, // a live migration; events repeat the role
		"3P 2P 3U 2U 2P":       nil,
		"3P 2P 3U 2U 3P":       nil,
		"3P LP 3U LS LP":       {3},
		"3P 3U 2P 2U 3S 3P 3S": {2},
	} {
		l := New()
		for event := range strings.FieldsSeq(events) {
			object := "connection name:vol peer-node-id:" + event[:1]
			if event[0] == 'L' {
				object = "resource name:vol"
			}
			role := map[byte]string{'P': "Primary", 'S': "Secondary", 'U': "Unknown"}[event[1]]
			l.observeHistory("change " + object + " role:" + role)
		}
		if got := l.overtakenPeers("vol", nil); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", events, got, want)
		}
		if got := l.overtakenPeers("vol", want); got != nil {
			t.Errorf("%s: %v are not readmitted", events, got)
		}
	}
}
