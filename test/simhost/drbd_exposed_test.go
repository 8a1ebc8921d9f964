package simhost

import (
	"strings"
	"testing"
)

// loseOnlyCurrentDisk sets up three diskful nodes and takes n2 offline. Then n3 detaches its disk and writes
// "new", which reaches only n1. Finally n1's disk fails.
func loseOnlyCurrentDisk(t *testing.T, inUse bool, takeOffline func(*drbdLab)) *drbdLab {
	t.Helper()
	lab := newDRBDLab(t, 3, 3)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "old")
	takeOffline(lab)
	mustRun(t, lab.machines[2], "drbdsetup", "detach", "1000", "--diskless=yes")
	if inUse {
		if err := lab.machines[2].HoldOpen(drbdDev); err != nil {
			t.Fatal(err)
		}
	}
	lab.writeData(2, "new")
	lab.wantOnDisk("new")
	lab.drbds[0].FailDisk("web", 0)
	return lab
}

func isolateN2(lab *drbdLab) { lab.net.Isolate("n2") }

// wantUnusable checks that node i can neither read nor write.
func (l *drbdLab) wantUnusable(i int) {
	l.t.Helper()
	if got := l.machines[i].ReadContent(drbdDev, KeyUserData); got != "" {
		l.t.Errorf("n%d can read %q, want no data", i+1, got)
	}
	if err := l.machines[i].WriteContent(drbdDev, KeyUserData, "newer"); err == nil {
		l.t.Errorf("n%d can write, want an error", i+1)
	}
}

// recoverAndCheck reattaches n1's disk and checks that all nodes get its data.
func (l *drbdLab) recoverAndCheck() {
	l.t.Helper()
	for i := range l.machines {
		mustRun(l.t, l.machines[i], "drbdadm", "adjust", "web")
	}
	l.wantOnDisk("new", "new", "new")
	if got := l.machines[2].ReadContent(drbdDev, KeyUserData); got != "new" {
		l.t.Errorf("n3 reads %q", got)
	}
}

// TestDRBDPrimaryRejectsOlderData checks that a Primary that has lost the only current replica does not use
// an older replica, and that the older replica is not UpToDate. The node whose disk has failed cannot tell
// how the older data relates to its own, so it does not connect to that replica at all.
func TestDRBDPrimaryRejectsOlderData(t *testing.T) {
	lab := loseOnlyCurrentDisk(t, true, isolateN2)
	lab.net.HealAll()
	lab.wantStates("Diskless Secondary StandAlone:Off:DUnknown Connected:Established:Diskless",
		"Consistent Secondary StandAlone:Off:DUnknown Connected:Established:Diskless",
		"Diskless Primary Connected:Established:Diskless Connected:Established:Consistent")
	lab.wantUnusable(2)
	res := runCmd(t, lab.machines[2], "drbdadm", "adjust", "web") // tries to attach its own stale disk
	if wantExit(t, 1, res); !strings.Contains(string(res.Stderr), "(150)") {
		t.Errorf("attach of old data: %s", res.Stderr)
	}
	lab.wantOnDisk("new", "old", "old")
	lab.recoverAndCheck()
}

// TestDRBDPrimaryRejectsOlderDataAfterPowerLoss is like TestDRBDPrimaryRejectsOlderData, but the node with
// the older data returns after a power loss.
func TestDRBDPrimaryRejectsOlderDataAfterPowerLoss(t *testing.T) {
	lab := loseOnlyCurrentDisk(t, true, func(lab *drbdLab) { lab.machines[1].PowerLoss(0) })
	lab.machines[1].Restart()
	runLVM(t, lab.machines[1], "lvchange", "--activate", "y", "vg/web_00000")
	mustRun(t, lab.machines[1], "drbdadm", "adjust", "web")
	if got := lab.state(1); !strings.HasPrefix(got, "Consistent ") {
		t.Errorf("n2 is %q", got)
	}
	lab.wantUnusable(2)
	lab.recoverAndCheck()
}

// TestDRBDOlderDataAfterPrimaryGoesDown checks that the older data stays Consistent when the Primary becomes
// Secondary. Once that node is down, no node remembers that newer data existed.
func TestDRBDOlderDataAfterPrimaryGoesDown(t *testing.T) {
	lab := loseOnlyCurrentDisk(t, true, isolateN2)
	lab.net.HealAll()
	if err := lab.machines[2].Release(drbdDev); err != nil {
		t.Fatal(err)
	}
	if got, want := lab.state(1),
		"Consistent Secondary StandAlone:Off:DUnknown Connected:Established:Diskless"; got != want {
		t.Errorf("n2 is %q, want %q", got, want)
	}
	wantExit(t, 17, runCmd(t, lab.machines[1], "drbdadm", "primary", "web"))
	lab.wantUnusable(2)
	mustRun(t, lab.machines[2], "drbdsetup", "down", "web")
	wantExit(t, 0, runCmd(t, lab.machines[1], "drbdadm", "primary", "web"))
}

// TestDRBDSecondaryRejectsOlderData checks that a diskless Secondary does not use older data either, although
// the node with that data stays UpToDate.
func TestDRBDSecondaryRejectsOlderData(t *testing.T) {
	lab := loseOnlyCurrentDisk(t, false, isolateN2)
	lab.net.HealAll()
	lab.wantStates("Diskless Secondary StandAlone:Off:DUnknown Connected:Established:Diskless",
		"UpToDate Secondary StandAlone:Off:DUnknown Connected:Established:Diskless",
		"Diskless Secondary Connected:Established:Diskless Connected:Established:Outdated")
	lab.wantUnusable(2)
	lab.recoverAndCheck()
}

// TestDRBDUnrelatedDataIsNotConnected checks that a node does not connect to data that is neither known to be
// older nor known to be newer.
func TestDRBDUnrelatedDataIsNotConnected(t *testing.T) {
	lab := loseOnlyCurrentDisk(t, true, isolateN2)
	lab.writeData(1, "other")
	lab.net.HealAll()
	if got := lab.state(2); got != "Diskless Primary Connected:Established:Diskless StandAlone:Off:DUnknown" {
		t.Errorf("n3 is %q", got)
	}
	lab.wantUnusable(2)
}

// TestDRBDNewerData checks that a diskless Secondary accepts newer data, whereas a diskless Primary keeps
// retrying to connect.
func TestDRBDNewerData(t *testing.T) {
	for _, inUse := range []bool{false, true} {
		lab := newDRBDLab(t, 3, 2)
		lab.createMetadata(true)
		lab.adjustAll()
		lab.writeData(0, "old")
		if inUse {
			if err := lab.machines[2].HoldOpen(drbdDev); err != nil {
				t.Fatal(err)
			}
		}
		lab.net.Isolate("n2")
		lab.net.Isolate("n3")
		lab.writeData(0, "new")
		lab.net.Heal("n1", "n3")
		want := "Diskless Secondary Connected:Established:UpToDate Connecting:Off:DUnknown"
		if inUse {
			want = "Diskless Primary Connecting:Off:DUnknown Connecting:Off:DUnknown"
		}
		if got := lab.state(2); got != want {
			t.Errorf("n3 is %q, want %q", got, want)
		}
	}
}

// TestDRBDDisklessNodeOutdatesOldData checks that a diskless node that connects first to old data and then to
// newer data makes the old data Outdated.
func TestDRBDDisklessNodeOutdatesOldData(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.createMetadata(true)
	lab.net.Isolate("n3")
	lab.adjustAll()
	lab.writeData(0, "old")
	lab.net.Cut("n1", "n2")
	lab.writeData(0, "new")
	lab.net.Heal("n2", "n3")
	if got, want := lab.state(1),
		"UpToDate Secondary Connecting:Off:DUnknown Connected:Established:Diskless"; got != want {
		t.Errorf("n2 is %q, want %q", got, want)
	}
	lab.net.Heal("n1", "n3")
	if got, want := lab.state(1),
		"Outdated Secondary Connecting:Off:DUnknown Connected:Established:Diskless"; got != want {
		t.Errorf("n2 is %q, want %q", got, want)
	}
	if got := lab.machines[2].ReadContent(drbdDev, KeyUserData); got != "new" {
		t.Errorf("n3 reads %q", got)
	}
}
