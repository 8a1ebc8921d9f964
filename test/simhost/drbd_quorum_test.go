package simhost

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestDRBDQuorum checks that the partition with the tiebreaker keeps quorum and the other partition cannot
// write.
func TestDRBDQuorum(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.options = "quorum majority; on-no-quorum io-error;"
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "one")
	lab.net.Isolate("n2")
	lab.writeData(0, "two")
	if err := lab.machines[1].WriteContent(drbdDev, KeyUserData, "lost"); err == nil {
		t.Error("a write without quorum was accepted")
	}
	res := runCmd(t, lab.machines[1], "drbdadm", "primary", "web")
	if wantExit(t, 17, res); !strings.Contains(string(res.Stderr), "No quorum") {
		t.Errorf("primary without quorum: %s", res.Stderr)
	}
	lab.net.HealAll()
	lab.wantOnDisk("two", "two")

	// With suspend-io, writes on a Primary that loses quorum are suspended.
	lab.options = "quorum majority; on-no-quorum suspend-io;"
	lab.adjustAll()
	if err := lab.machines[0].HoldOpen(drbdDev); err != nil {
		t.Fatal(err)
	}
	lab.net.Isolate("n1")
	if err := lab.machines[0].WriteContent(drbdDev, KeyUserData, "held"); !errors.Is(err, ErrSuspended) {
		t.Errorf("a write without quorum: %v", err)
	}
	if got := mustRun(t, lab.machines[0], "drbdsetup", "status", "web", "--json"); !strings.Contains(got,
		`"suspended-quorum": true`) {
		t.Errorf("status: %s", got)
	}
}

// TestDRBDUnconfiguredPeerHasVote checks that a peer that is missing from the configuration keeps its vote as
// long as it has a slot in the metadata, even after a restart.
func TestDRBDUnconfiguredPeerHasVote(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.options = "quorum majority; on-no-quorum io-error;"
	lab.createMetadata(true)
	lab.adjustAll()
	lab.net.Isolate("n2")
	withoutPeers, _, _ := strings.Cut(lab.resourceFile(1, lab.secret), "    connection {")
	if err := lab.machines[1].WriteFile(bg, hostio.File{
		Path: drbdDir + "web.res",
		Data: []byte(withoutPeers + "}\n"),
	}); err != nil {
		t.Fatal(err)
	}
	mustRun(t, lab.machines[1], "drbdadm", "adjust", "web")
	lab.wantStates("UpToDate Secondary Connecting:Off:DUnknown", "UpToDate Secondary")
	if err := lab.machines[1].WriteContent(drbdDev, KeyUserData, "lost"); err == nil {
		t.Error("a write without quorum was accepted")
	}
	mustRun(t, lab.machines[1], "drbdsetup", "down", "web")
	mustRun(t, lab.machines[1], "drbdadm", "adjust", "web")
	wantExit(t, 17, runCmd(t, lab.machines[1], "drbdadm", "primary", "web"))
	mustRun(t, lab.machines[1], "drbdsetup", "forget-peer", "web", "0")
	mustRun(t, lab.machines[1], "drbdadm", "primary", "web")
}
