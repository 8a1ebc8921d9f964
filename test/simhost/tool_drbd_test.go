package simhost

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// TestDRBDInitialSync checks that nothing is copied if the nodes start with the day-0 UUID, and that
// everything is copied otherwise.
func TestDRBDInitialSync(t *testing.T) {
	for _, skipInitialSync := range []bool{true, false} {
		lab := newDRBDLab(t, 2, 2)
		if err := lab.machines[0].WriteContent(lowerDev, "old", "garbage"); err != nil {
			t.Fatal(err)
		}
		lab.createMetadata(skipInitialSync)
		lab.adjustAll()
		lab.wantStates(connectedUpToDate, connectedUpToDate)
		want := map[bool]string{true: "", false: "garbage"}[skipInitialSync]
		if got := lab.machines[1].ReadContent(lowerDev, "old"); got != want {
			t.Errorf("skipInitialSync=%v: n2 has %q, want %q", skipInitialSync, got, want)
		}
		if got := lab.machines[0].DeviceSize(drbdDev); got != 262052<<10 {
			t.Errorf("size %d", got)
		}
	}
}

func TestDRBDWritesReachPeers(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "one")
	lab.wantOnDisk("one", "one")
	lab.writeData(2, "two") // a diskless node
	lab.wantOnDisk("two", "two")
	if got := lab.machines[2].ReadContent(drbdDev, KeyUserData); got != "two" {
		t.Errorf("the diskless node reads %q", got)
	}
	mustRun(t, lab.machines[0], "mkfs.ext4", drbdDev)
	if got := mustRun(t, lab.machines[1], "blkid", "-p", "-o", "export", lowerDev); !strings.Contains(got,
		"TYPE=drbd\n") {
		t.Errorf("blkid of the backing device: %s", got)
	}
	mustRun(t, lab.machines[0], "wipefs", "--all", drbdDev)
	if lab.machines[0].ReadContent(lowerDev, keyDRBD) == "" {
		t.Error("wipefs on the DRBD device wiped the metadata")
	}
}

// TestDRBDResync checks that a node receives the writes that it missed when it reconnects.
func TestDRBDResync(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "one")
	lab.net.Cut("n1", "n2")
	lab.wantStates(disconnectedUpToDate, disconnectedUpToDate)
	lab.writeData(0, "two")
	lab.wantOnDisk("two", "one")
	lab.net.HoldResync(true)
	lab.net.Heal("n1", "n2")
	lab.wantStates("UpToDate Secondary Connected:SyncSource:Inconsistent",
		"Inconsistent Secondary Connected:SyncTarget:UpToDate")
	if got := lab.machines[1].ReadContent(drbdDev, KeyUserData); got != "two" {
		t.Errorf("a node in resync reads %q", got)
	}
	lab.wantOnDisk("two", "one")
	lab.net.FinishResync()
	lab.wantStates(connectedUpToDate, connectedUpToDate)
	lab.wantOnDisk("two", "two")
}

func TestDRBDSplitBrain(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "one")
	lab.net.Cut("n1", "n2")
	lab.writeData(0, "mine")
	lab.writeData(1, "yours")
	lab.net.Heal("n1", "n2")
	lab.wantStates("UpToDate Secondary StandAlone:Off:DUnknown", "UpToDate Secondary StandAlone:Off:DUnknown")
	lab.wantOnDisk("mine", "yours")
	mustRun(t, lab.machines[1], "drbdsetup", "connect", "web", "0", "--discard-my-data")
	mustRun(t, lab.machines[0], "drbdadm", "adjust", "web")
	lab.wantStates(connectedUpToDate, connectedUpToDate)
	lab.wantOnDisk("mine", "mine")
}

func TestDRBDPowerLoss(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "one")
	lab.machines[1].PowerLoss(0)
	lab.wantStates(disconnectedUpToDate, "down")
	lab.writeData(0, "two")
	lab.machines[1].Restart()
	wantExit(t, 1, runCmd(t, lab.machines[1], "drbdadm", "adjust", "web")) // the backing device is inactive
	wantExit(t, 0, runLVM(t, lab.machines[1], "lvchange", "--activate", "y", "vg/web_00000"))
	mustRun(t, lab.machines[1], "drbdadm", "adjust", "web")
	lab.wantStates(connectedUpToDate, connectedUpToDate)
	lab.wantOnDisk("two", "two")
	// After both nodes lose power, n1 restarts alone and has only its metadata to go by. With fencing, its disk
	// is merely Consistent, because the peer may have newer data. Without fencing, DRBD assumes UpToDate.
	for fencing, disk := range map[string]string{"resource-only": "Consistent", "dont-care": "UpToDate"} {
		lab.fencing = fencing
		lab.machines[0].PowerLoss(0)
		lab.machines[1].PowerLoss(0)
		lab.machines[0].Restart()
		lab.writeConfig(0, lab.secret)
		wantExit(t, 0, runLVM(t, lab.machines[0], "lvchange", "--activate", "y", "vg/web_00000"))
		mustRun(t, lab.machines[0], "drbdadm", "adjust", "web")
		lab.wantStates(disk + " Secondary Connecting:Off:DUnknown")
	}
}

func TestDRBDRoles(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.options = "auto-promote no; quorum off;"
	lab.createMetadata(true)
	lab.adjustAll()
	if err := lab.machines[0].WriteContent(drbdDev, KeyUserData, "x"); err == nil {
		t.Error("a write on a secondary was accepted")
	}
	mustRun(t, lab.machines[0], "drbdadm", "primary", "web")
	wantExit(t, 17, runCmd(t, lab.machines[1], "drbdadm", "primary", "web"))
	if err := lab.machines[0].Mount(drbdDev, "/mnt"); err != nil {
		t.Fatal(err)
	}
	wantExit(t, 11, runCmd(t, lab.machines[0], "drbdadm", "secondary", "web"))
	wantExit(t, 11, runCmd(t, lab.machines[0], "drbdsetup", "down", "web"))
	if err := lab.machines[0].Release(drbdDev); err != nil {
		t.Fatal(err)
	}
	mustRun(t, lab.machines[0], "drbdadm", "secondary", "web")
	mustRun(t, lab.machines[0], "drbdsetup", "down", "web")
	lab.wantStates("down", disconnectedUpToDate)
	wantExit(t, 0, runCmd(t, lab.machines[0], "drbdsetup", "down", "web")) // nothing to do
	wantExit(t, 0, runLVM(t, lab.machines[0], "lvremove", "--yes", "vg/web_00000"))
}

func TestDRBDForcedPrimary(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	for i := range 2 {
		mustRun(t, lab.machines[i], "drbdmeta", "--force", "1000", "v09", lowerDev, "internal", "create-md", "7")
	}
	lab.adjustAll()
	lab.wantStates("Inconsistent Secondary Connected:Established:Inconsistent")
	wantExit(t, 17, runCmd(t, lab.machines[0], "drbdadm", "primary", "web"))
	mustRun(t, lab.machines[0], "drbdadm", "primary", "--force", "web")
	lab.wantStates("UpToDate Primary Connected:Established:UpToDate", connectedUpToDate)
}

// TestDRBDForcedPrimaryOfOutdated checks a forced promotion when all disks are Outdated. A peer that is
// connected during the promotion is not notified of the resync and stays Outdated. A peer that connects
// after the promotion is resynced.
func TestDRBDForcedPrimaryOfOutdated(t *testing.T) {
	newOutdatedLab := func(t *testing.T) *drbdLab {
		lab := newDRBDLab(t, 2, 2)
		lab.createMetadata(true)
		lab.adjustAll()
		lab.writeData(0, "late")
		for i := range 2 {
			mustRun(t, lab.machines[i], "drbdsetup", "down", "web")
			mustRun(t, lab.machines[i], "drbdmeta", "--force", "1000", "v09", lowerDev, "internal", "outdate")
		}
		lab.adjustAll()
		lab.wantStates("Outdated Secondary Connected:Established:Outdated",
			"Outdated Secondary Connected:Established:Outdated")
		return lab
	}
	lab := newOutdatedLab(t)
	mustRun(t, lab.machines[0], "drbdsetup", "primary", "web", "--force")
	mustRun(t, lab.machines[0], "drbdsetup", "secondary", "web")
	lab.wantStates("UpToDate Secondary Connected:WFBitMapS:Outdated",
		"Outdated Secondary Connected:Established:UpToDate")

	lab = newOutdatedLab(t)
	mustRun(t, lab.machines[0], "drbdsetup", "disconnect", "web", "1")
	mustRun(t, lab.machines[0], "drbdsetup", "primary", "web", "--force")
	mustRun(t, lab.machines[0], "drbdsetup", "secondary", "web")
	mustRun(t, lab.machines[0], "drbdsetup", "connect", "web", "1")
	lab.wantStates(connectedUpToDate, connectedUpToDate)
	lab.wantOnDisk("late", "late")
}

func TestDRBDClearBitmap(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	for i := range 2 {
		mustRun(t, lab.machines[i], "drbdmeta", "--force", "1000", "v09", lowerDev, "internal", "create-md", "7")
	}
	lab.adjustAll()
	mustRun(t, lab.machines[1], "drbdsetup", "new-current-uuid", "1000", "--clear-bitmap")
	lab.wantStates(connectedUpToDate, connectedUpToDate)
}

func TestDRBDResize(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	for i := range 2 {
		wantExit(t, 0, runLVM(t, lab.machines[i], "lvextend", "--size", "524288k", "vg/web_00000"))
		if i == 0 {
			mustRun(t, lab.machines[0], "drbdadm", "resize", "web")
			if got := lab.machines[0].DeviceSize(drbdDev); got != 262052<<10 {
				t.Errorf("the volume grew to %d, beyond the size of the peer", got)
			}
		}
	}
	mustRun(t, lab.machines[0], "drbdsetup", "resize", "1000", "--assume-clean=yes")
	for i := range 3 {
		if got := lab.machines[i].DeviceSize(drbdDev) >> 10; got <= 262052 || got >= 524288 {
			t.Errorf("n%d has %d KiB", i+1, got)
		}
	}
	// If the backing device grows while it is detached, the metadata has to be moved first.
	mustRun(t, lab.machines[0], "drbdsetup", "down", "web")
	wantExit(t, 0, runLVM(t, lab.machines[0], "lvextend", "--size", "589824k", "vg/web_00000"))
	if got := mustRun(t, lab.machines[0], "drbdmeta", "--force", "1000", "v09", lowerDev, "internal",
		"dump-md"); !strings.Contains(got, "### Device seems to have been resized!") {
		t.Errorf("dump-md: %s", got)
	}
	wantExit(t, 1, runCmd(t, lab.machines[0], "drbdadm", "adjust", "web"))
	mustRun(t, lab.machines[0], "drbdsetup", "down", "web")
	mustRun(t, lab.machines[0], "drbdmeta", "--force", "1000", "v09", lowerDev, "internal", "check-resize")
	mustRun(t, lab.machines[0], "drbdadm", "adjust", "web")
	if got := lab.state(0); !strings.HasPrefix(got, connectedUpToDate) {
		t.Errorf("after check-resize: %s", got)
	}
}

func TestDRBDAdjust(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	wantExit(t, 1, runCmd(t, lab.machines[0], "drbdadm", "adjust", "web"))
	lab.createMetadata(true)
	lab.adjustAll()
	lab.machines[0].ForgetCommands()
	mustRun(t, lab.machines[0], "drbdadm", "-c", drbdDir+"web.res", "adjust", "web")
	if got := lab.machines[0].Changes(); len(got) != 0 {
		t.Errorf("a second adjust changed something: %v", got)
	}
	mustRun(t, lab.machines[0], "drbdsetup", "disconnect", "web", "1")
	lab.wantStates("UpToDate Secondary StandAlone:Off:DUnknown", disconnectedUpToDate)
	lab.writeConfig(0, "another")
	mustRun(t, lab.machines[0], "drbdadm", "adjust", "web")
	lab.wantStates("UpToDate Secondary StandAlone:Off:DUnknown", "UpToDate Secondary StandAlone:Off:DUnknown")
	// Detach, write through the peer, and attach again.
	mustRun(t, lab.machines[0], "drbdsetup", "detach", "1000", "--diskless=yes")
	lab.writeConfig(0, lab.secret)
	mustRun(t, lab.machines[1], "drbdadm", "adjust", "web")
	mustRun(t, lab.machines[0], "drbdadm", "adjust", "--skip-disk", "web")
	lab.wantStates("Diskless Secondary Connected:Established:UpToDate")
	lab.writeData(0, "far")
	lab.wantOnDisk("", "far")
	// The last UpToDate disk cannot be detached while a peer uses it.
	mustRun(t, lab.machines[0], "drbdsetup", "primary", "web")
	wantExit(t, 17, runCmd(t, lab.machines[1], "drbdsetup", "detach", "1000", "--diskless=yes"))
	mustRun(t, lab.machines[0], "drbdsetup", "secondary", "web")
	mustRun(t, lab.machines[0], "drbdadm", "adjust", "web")
	lab.wantStates(connectedUpToDate, connectedUpToDate)
	lab.wantOnDisk("far", "far")
	broken := hostio.File{Path: drbdDir + "other.res", Data: []byte("resource x {")}
	if err := lab.machines[0].WriteFile(bg, broken); err != nil {
		t.Fatal(err)
	}
	wantExit(t, 10, runCmd(t, lab.machines[0], "drbdadm", "adjust", "web"))
	mustRun(t, lab.machines[0], "drbdadm", "-c", drbdDir+"web.res", "adjust", "web")
}

func TestDRBDMetaErrors(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	meta := func(args ...string) hostio.Result {
		return runCmd(t, lab.machines[0], append([]string{"drbdmeta", "--force", "1000", "v09", lowerDev, "internal"},
			args...)...)
	}
	res := meta("dump-md")
	if wantExit(t, 1, res); string(res.Stderr) != "No valid meta data found\n" {
		t.Errorf("dump-md: %s", res.Stderr)
	}
	mustRun(t, lab.machines[0], "mkfs.ext4", lowerDev)
	wantExit(t, 40, meta("create-md", "7"))
	mustRun(t, lab.machines[0], "wipefs", "--all", lowerDev)
	wantExit(t, 64, meta("create-md"))
	wantExit(t, 10, meta("get-gi"))
	lab.createMetadata(true)
	// Without --force, create-md prompts for confirmation and is canceled.
	wantExit(t, 1, runCmd(t, lab.machines[0], "drbdmeta", "1000", "v09", lowerDev, "internal", "create-md", "7"))
	lab.adjustAll()
	wantExit(t, 20, meta("create-md", "7"))
	wantExit(t, 20, meta("wipe-md"))
	wantExit(t, 0, meta("dump-md"))
	wantExit(t, 10, runCmd(t, lab.machines[0], "drbdsetup", "status", "nosuch", "--json"))
	wantExit(t, 64, runCmd(t, lab.machines[0], "drbdsetup", "guess", "web"))
}

func TestDRBDIsDeterministic(t *testing.T) {
	runScenario := func() string {
		lab := newDRBDLab(t, 3, 2)
		lab.createMetadata(true)
		lab.adjustAll()
		lab.writeData(0, "one")
		lab.net.Isolate("n2")
		lab.writeData(0, "two")
		lab.net.HealAll()
		out := strings.Join(lab.drbds[1].Events(), "\n")
		for i := range 2 {
			out += mustRun(t, lab.machines[i], "drbdmeta", "--force", "1000", "v09", lowerDev, "internal", "dump-md")
		}
		return out
	}
	if a, b := runScenario(), runScenario(); a != b {
		t.Errorf("two runs differ:\n%s", cmp.Diff(a, b))
	}
}

// TestDRBDFaults checks that a resource comes up after any injected fault if the same commands are repeated.
func TestDRBDFaults(t *testing.T) {
	for n := range 4 {
		for _, kind := range []FaultKind{Crash, PowerLoss, UnknownOutcome} {
			lab := newDRBDLab(t, 2, 2)
			lab.createMetadata(true)
			lab.adjustAll()
			lab.writeData(0, "one")
			mustRun(t, lab.machines[1], "drbdsetup", "down", "web")
			lab.writeData(0, "two")
			lab.machines[1].SetFaults(AfterChange(n, Fault{Kind: kind}))
			for range 2 { // the first round may be interrupted
				for _, argv := range [][]string{
					{"lvchange", "--config", `devices { filter=["r|^/dev/drbd.*|"] }`, "--activate", "y",
						"vg/web_00000"},
					{"drbdadm", "adjust", "web"},
				} {
					if _, err := lab.machines[1].Run(bg, hostio.Command(argv...)); err != nil {
						lab.machines[1].Restart()
					}
				}
			}
			if got := lab.state(1); got != connectedUpToDate {
				t.Errorf("kind %d after %d changes: %s", kind, n, got)
			}
			lab.wantOnDisk("two", "two")
		}
	}
}

func TestDRBDConcurrentUse(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	var wg sync.WaitGroup
	for i, m := range lab.machines {
		wg.Go(func() {
			for range 20 {
				_, err1 := m.Run(bg, hostio.Command("drbdadm", "adjust", "web"))
				_, err2 := m.Run(bg, hostio.Command("drbdsetup", "status", "--json"))
				if err := errors.Join(err1, err2); err != nil {
					t.Error(err)
				}
				_ = m.WriteContent(drbdDev, fmt.Sprintf("entry%d", i), "x") // may fail while another node is Primary
				lab.net.Isolate("n3")
				lab.net.HealAll()
			}
		})
	}
	wg.Wait()
	for i := range 3 {
		key := fmt.Sprintf("entry%d", i)
		if lab.machines[0].ReadContent(lowerDev, key) != lab.machines[1].ReadContent(lowerDev, key) {
			t.Errorf("entry%d differs", i)
		}
	}
}
