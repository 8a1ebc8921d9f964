package drbd

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestConflictAdviceProtectsLastUpToDateReplica checks that the user is not advised to take down the only
// UpToDate replica. An outdated database may assign this node a different node ID.
func TestConflictAdviceProtectsLastUpToDateReplica(t *testing.T) {
	w := &DesiredState{Resource: Resource{Name: "web", Local: "n1", Nodes: []Node{{Name: "n1", NodeID: 0}}}}
	s := &State{NodeID: 3, Devices: map[int]Device{0: {Disk: drbd.DiskUpToDate}}}
	advice := func() string {
		f, ok := apierror.As(checkRunningIdentity(w, s))
		if !ok {
			t.Fatal("want an API error")
		}
		return f.Correction
	}
	if got := advice(); strings.Contains(got, "drbdsetup down") || !strings.Contains(got, "newest") {
		t.Error(got)
	}
	s.Connections = map[int]Link{1: {
		Connection: drbd.Connected,
		Volumes:    map[int]PeerDevice{0: {Disk: drbd.DiskUpToDate}},
	}}
	if got := advice(); !strings.Contains(got, "drbdsetup down") {
		t.Error(got)
	}
}

func TestHandlersAreFilteredByNodeAllowlist(t *testing.T) {
	const custom = "/opt/fence"
	allowed := New(custom).handlers
	kept, warnings := filterHandlers([]Option{{
		Name:  "split-brain",
		Value: "/usr/lib/drbd/notify-split-brain.sh root",
	}, {Name: "fence-peer", Value: custom},
		{Name: "pri-lost", Value: "/opt/other"}, {Name: "quorum-lost", Value: custom + "; reboot"}}, allowed)
	if len(kept) != 2 || kept[1].Value != custom {
		t.Errorf("allowed handlers = %+v", kept)
	}
	if len(warnings) != 2 || !strings.Contains(warnings[0], "linstor_satellite.toml") ||
		!strings.Contains(warnings[1], "quorum-lost") {
		t.Errorf("warnings = %q", warnings)
	}
}
