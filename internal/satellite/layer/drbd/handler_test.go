package drbd

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// TestTheOnlyCopyIsNotAdvisedAway: an old database may want this node to be another one.
func TestTheOnlyCopyIsNotAdvisedAway(t *testing.T) {
	w := &Wanted{Resource: Resource{Name: "web", Local: "n1", Nodes: []Node{{Name: "n1", NodeID: 0}}}}
	s := &State{NodeID: 3, Devices: map[int]Device{0: {Disk: drbd.DiskUpToDate}}}
	advice := func() string {
		f, ok := apierror.As(checkRunningIdentity(w, s))
		if !ok {
			t.Fatal("no fault")
		}
		return f.Correction
	}
	if got := advice(); strings.Contains(got, "drbdsetup down") || !strings.Contains(got, "newest") {
		t.Error(got)
	}
	s.Connections = map[int]Link{1: {Connection: drbd.Connected, Volumes: map[int]PeerDevice{0: {Disk: drbd.DiskUpToDate}}}}
	if got := advice(); !strings.Contains(got, "drbdsetup down") {
		t.Error(got)
	}
}

func TestHandlersComeFromTheNodesOwnList(t *testing.T) {
	const mine = "/opt/fence"
	programs := New(mine).handlers
	kept, barred := filterHandlers([]Option{{Name: "split-brain", Value: "/usr/lib/drbd/notify-split-brain.sh root"}, {Name: "fence-peer", Value: mine},
		{Name: "pri-lost", Value: "/opt/other"}, {Name: "quorum-lost", Value: mine + "; reboot"}}, programs)
	if len(kept) != 2 || kept[1].Value != mine {
		t.Errorf("kept %+v", kept)
	}
	if len(barred) != 2 || !strings.Contains(barred[0], "linstor_satellite.toml") || !strings.Contains(barred[1], "quorum-lost") {
		t.Errorf("barred %q", barred)
	}
}
