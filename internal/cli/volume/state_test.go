package volume

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestBlockedReason(t *testing.T) {
	for want, state := range map[string]*v1.ResourceState{
		"":                          {},
		"no quorum":                 {NoQuorum: true},
		"I/O suspended (no quorum)": {NoQuorum: true, Suspended: []string{"quorum"}},
		"I/O suspended (no UpToDate replica reachable, resize, snapshot or suspend-io)": {
			Suspended: []string{"no-data", "user"},
		},
	} {
		if got := BlockedReason(v1.ResourceWithVolumes{Resource: v1.Resource{State: state}}); got != want {
			t.Errorf("BlockedReason(%+v) = %q, want %q", state, got, want)
		}
	}
}
