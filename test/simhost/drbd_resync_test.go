package simhost

import "testing"

// TestDRBDPausedResyncResumes checks that a paused resync resumes when the resync that it waits for is
// aborted.
func TestDRBDPausedResyncResumes(t *testing.T) {
	lab := newDRBDLab(t, 3, 3)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.net.Isolate("n3")
	lab.writeData(0, "two")
	lab.net.HoldResync(true)
	lab.net.HealAll()
	const target = "Inconsistent Secondary Connected:SyncTarget:UpToDate Connected:PausedSyncT:UpToDate"
	if got := lab.state(2); got != target {
		t.Fatalf("n3 is %q", got)
	}
	mustRun(t, lab.machines[0], "drbdsetup", "detach", "1000", "--diskless=yes")
	if got, want := lab.state(2),
		"Inconsistent Secondary Connected:Established:Diskless Connected:SyncTarget:UpToDate"; got != want {
		t.Errorf("n3 is %q, want %q", got, want)
	}
	lab.net.FinishResync()
	if got := lab.machines[2].ReadContent(lowerDev, KeyUserData); got != "two" {
		t.Errorf("n3 has %q", got)
	}
}

// TestDRBDResyncFromTwoGenerations connects an empty node to two nodes that are disconnected from each other,
// one of which has newer data. The empty node first syncs from the older node and then from the newer node.
func TestDRBDResyncFromTwoGenerations(t *testing.T) {
	lab := newDRBDLab(t, 3, 3)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.net.Isolate("n1")
	lab.net.HoldResync(true)
	lab.recreateMetadata(2)
	lab.writeData(0, "one")
	lab.net.Heal("n1", "n3")
	if got, want := lab.state(2),
		"Inconsistent Secondary Connected:PausedSyncT:UpToDate Connected:SyncTarget:UpToDate"; got != want {
		t.Fatalf("n3 is %q, want %q", got, want)
	}
	lab.net.FinishResync()
	if got := lab.machines[2].ReadContent(lowerDev, KeyUserData); got != "one" {
		t.Errorf("n3 has %q", got)
	}
}

// TestDRBDPrimaryKeepsLastDataSource checks that a node cannot disconnect while it is the only data source of
// a diskless Primary.
func TestDRBDPrimaryKeepsLastDataSource(t *testing.T) {
	lab := newDRBDLab(t, 3, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	if err := lab.machines[2].Mount(drbdDev, "/mnt"); err != nil {
		t.Fatal(err)
	}
	mustRun(t, lab.machines[0], "drbdsetup", "down", "web") // n2 still has all data
	wantExit(t, 11, runCmd(t, lab.machines[1], "drbdsetup", "disconnect", "web", "2"))
	wantExit(t, 11, runCmd(t, lab.machines[1], "drbdsetup", "down", "web"))
	wantExit(t, 17, runCmd(t, lab.machines[2], "drbdsetup", "disconnect", "web", "1"))
	lab.writeData(2, "new")
	lab.wantOnDisk("", "new")
	if err := lab.machines[2].Release(drbdDev); err != nil {
		t.Fatal(err)
	}
	mustRun(t, lab.machines[1], "drbdsetup", "down", "web")
}

// recreateMetadata restarts a node with freshly created metadata.
func (l *drbdLab) recreateMetadata(i int) {
	l.t.Helper()
	mustRun(l.t, l.machines[i], "drbdsetup", "down", "web")
	mustRun(l.t, l.machines[i], "drbdmeta", "--force", "1000", "v09", lowerDev, "internal", "create-md", "7")
	mustRun(l.t, l.machines[i], "drbdadm", "adjust", "web")
}

// TestDRBDResyncReachesThirdNode checks that a node that has become UpToDate through a resync passes the data
// on to a third node that the source cannot reach.
func TestDRBDResyncReachesThirdNode(t *testing.T) {
	lab := newDRBDLab(t, 3, 3)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(1, "old")
	lab.net.Isolate("n2")
	lab.writeData(1, "newer")
	lab.recreateMetadata(0)
	lab.wantOnDisk("old", "newer", "old")
	lab.net.Heal("n1", "n2")
	lab.wantOnDisk("newer", "newer", "newer")
}

// TestDRBDOutdatedDiskIsSyncSource checks that an Outdated disk syncs an empty node, which then is Outdated
// too.
func TestDRBDOutdatedDiskIsSyncSource(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "late")
	lab.net.Isolate("n2")
	mustRun(t, lab.machines[0], "drbdsetup", "outdate", "1000")
	lab.recreateMetadata(1)
	lab.net.HealAll()
	lab.wantStates("Outdated Secondary Connected:Established:Outdated",
		"Outdated Secondary Connected:Established:Outdated")
	lab.wantOnDisk("late", "late")
}

// TestDRBDOutdatedDiskCanBeNewer checks that the generation, not the disk state, determines which node has
// the newer data.
func TestDRBDOutdatedDiskCanBeNewer(t *testing.T) {
	lab := newDRBDLab(t, 2, 2)
	lab.createMetadata(true)
	lab.adjustAll()
	lab.writeData(0, "older")
	lab.net.Isolate("n2")
	lab.writeData(0, "newer")
	mustRun(t, lab.machines[0], "drbdsetup", "outdate", "1000")
	lab.net.HealAll()
	lab.wantStates("Outdated Secondary Connected:Established:Outdated",
		"Outdated Secondary Connected:Established:Outdated")
	lab.wantOnDisk("newer", "newer")
}
