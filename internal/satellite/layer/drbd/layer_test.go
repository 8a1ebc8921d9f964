package drbd_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const threeUpToDate = "UpToDate UpToDate UpToDate"

// Replicas on storage that reads as zeros come up without an initial sync.
func TestLayerBringsUpWithoutResync(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.net.HoldResync(true) // A resync would never finish.
	outs := l.settle()
	if got := diskStates(outs); got != threeUpToDate {
		t.Fatalf("disks: %s", got)
	}
	for i, o := range outs {
		d := o.Devices[0]
		provided := d.Present && d.Path == testDevice && d.SizeKiB >= testNetKiB
		if !provided || d.Open || !d.Thin {
			t.Errorf("n%d provides device %+v", i+1, d)
		}
		v := o.Volumes[0]
		pathsOK := v.DevicePath == testDevice && v.BackingPath == testBackingDevice
		if !pathsOK || v.UsableKiB != d.SizeKiB || v.AllocatedKiB <= v.UsableKiB {
			t.Errorf("n%d reports %+v", i+1, v)
		}
		initialized := o.Created[0] && o.DRBDVolumes[0].MetaReady
		if !initialized || o.DRBDVolumes[0].Minor != 1000 || *o.InUse {
			t.Errorf("n%d: created %v, volume %+v", i+1, o.Created, o.DRBDVolumes[0])
		}
		promotable := *o.DRBD.MayPromote && o.DRBD.PromotionScore != 0
		if len(o.DRBD.Links) != 2 || !promotable || o.DRBD.Role != "Secondary" {
			t.Fatalf("n%d: %+v", i+1, o.DRBD)
		}
	}
	want := link.DRBDLink{Peer: "node-n2", NodeID: 1, State: "Connected", Role: "Secondary",
		Volumes: []link.DRBDPeerVolume{{Replication: "Established", Disk: "UpToDate", DonePercent: -1}}}
	if got := outs[0].DRBD.Links[0]; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("link %+v, want %+v", got, want)
	}
}

// If the content of the disks is unknown, all data is synced from the initial sync source.
func TestLayerBringsUpWithResync(t *testing.T) {
	l := newSimCluster(t, 3, 3, false)
	l.net.HoldResync(true)
	outs := l.settle()
	if got := diskStates(outs); got != "UpToDate Inconsistent Inconsistent" {
		t.Fatalf("disks: %s", got)
	}
	if p := outs[0].DRBD.Links[0].Volumes[0]; p.Replication != "SyncSource" || p.OutOfSyncKiB < testNetKiB ||
		p.DonePercent < 0 {
		t.Errorf("the sync source reports its peer as %+v", p)
	}
	l.net.HoldResync(false)
	if got := diskStates(l.settle()); got != threeUpToDate {
		t.Errorf("after the resync: %s", got)
	}
}

// After a crash or power loss at any change, scanning and planning again reaches the desired state.
func TestLayerSurvivesCrashes(t *testing.T) {
	for _, kind := range []simhost.FaultKind{simhost.Crash, simhost.UnknownOutcome, simhost.PowerLoss} {
		for n := 1; ; n++ {
			l := newSimCluster(t, 2, 2, true)
			first := l.nodes[0]
			first.m.SetFaults(simhost.AfterChange(n, simhost.Fault{Kind: kind, LostChanges: -1}))
			injected := false
			for done := false; !done && !injected; {
				var err error
				done, _, err = first.runRound()
				injected = err != nil
			}
			first.m.SetFaults(nil)
			first.restart()
			if kind == simhost.PowerLoss {
				first.mustRun("lvchange", "--activate", "y", "vg/web_00000")
			}
			if got := diskStates(l.settle()); got != "UpToDate UpToDate" {
				t.Fatalf("fault %v after change %d: disks %s", kind, n, got)
			}
			if !injected {
				if n < 8 {
					t.Errorf("the fault was injected after only %d changes", n-1)
				}
				break
			}
		}
	}
}

func TestLayerTakesDown(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	n := l.nodes[0]
	if err := n.m.HoldOpen(testDevice); err != nil {
		t.Fatal(err)
	}
	n.spec.Delete = true
	if _, _, err := n.runRound(); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf(`taking down a resource in use: error = %v, want "in use"`, err)
	}
	if err := n.m.Release(testDevice); err != nil {
		t.Fatal(err)
	}
	out := n.settle()
	if !out.Released[0] {
		t.Error("the backing device was not released")
	}
	if files, err := n.m.Glob(context.Background(), "/var/lib/linstor.d/*.res"); err != nil || len(files) > 0 {
		t.Errorf("leftover files: %v %v", files, err)
	}
	n.mustRun("lvremove", "--yes", "vg/web_00000")
}

// A replica that becomes diskless detaches its disk only while a peer has the data.
func TestLayerTogglesToDiskless(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	l.updateInstructions(func(d *link.DRBD) { d.Nodes[0].Diskless = true })
	n := l.nodes[0]
	n.spec.Diskless, n.spec.Volumes[0].Drop = true, true
	l.net.Cut("n1", "n2")
	out := n.settle()
	if out.Released[0] || len(out.Waiting) == 0 {
		t.Errorf("the last UpToDate disk was released: %+v", out)
	}
	l.net.HealAll()
	out = n.settle()
	runsDiskless := out.Volumes[0].DiskState == "Diskless" && out.Devices[0].Present
	if !out.Released[0] || out.Created[0] || !runsDiskless {
		t.Errorf("released %v, created %v, %+v", out.Released, out.Created, out.Volumes[0])
	}
	n.mustRun("lvremove", "--yes", "vg/web_00000")
	n.spec.Volumes[0].Drop = false
	if got := diskStates(l.settle()); got != "Diskless UpToDate" {
		t.Errorf("disks: %s", got)
	}
}

// A volume grows step by step. Afterward, the new area is identical on all nodes.
func TestLayerGrows(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	oldSize := l.settle()[0].Devices[0].SizeKiB
	for _, n := range l.nodes {
		n.spec.Volumes[0].SizeKiB = 2 * testNetKiB
		kib, err := n.layer.LowerKiB(&n.spec, &n.spec.Volumes[0], 2*testNetKiB)
		if err != nil {
			t.Fatal(err)
		}
		n.mustRun("lvextend", "--size", fmt.Sprintf("%dk", kib), "vg/web_00000")
	}
	for _, step := range []link.GrowStep{link.GrowMetadata, link.GrowZeroing, link.GrowZeroed, link.GrowUse} {
		for i, n := range l.nodes {
			n.spec.DRBD.Volumes[0].Grow = &link.DRBDGrow{
				Step:     step,
				FromKiB:  oldSize,
				ToKiB:    2 * testNetKiB,
				IsLeader: i == 0,
			}
		}
		for i, o := range l.settle() {
			if got := o.DRBDVolumes[0].Grown; got != step {
				t.Errorf("n%d reports step %q, want %q", i+1, got, step)
			}
			if got := o.Devices[0].SizeKiB; step != link.GrowUse && got != oldSize {
				t.Errorf("n%d has %d KiB after step %q, want %d", i+1, got, step, oldSize)
			}
		}
	}
	for i, n := range l.nodes {
		if size := n.m.DeviceSize(testDevice) >> 10; n.drbd.Inspect("web", 0).HasUnsyncedArea || size < 2*testNetKiB {
			t.Errorf("n%d has %d KiB: %+v", i+1, size, n.drbd.Inspect("web", 0))
		}
	}
}

// A deleted volume is first removed from the configuration, and then its device is released.
func TestLayerDropsVolume(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	for _, n := range l.nodes {
		second := n.spec.DRBD.Volumes[0]
		second.Number, second.Minor = 1, 1001
		n.spec.DRBD.Volumes = append(n.spec.DRBD.Volumes, second)
		n.spec.Volumes = append(n.spec.Volumes, link.Volume{Number: 1, UUID: "v", SizeKiB: testNetKiB, Create: true})
		n.mustRun("lvcreate", "--yes", "--name", "web_00001", "--virtualsize", "65588k", "--thinpool", "pool", "vg")
	}
	l.nodes[0].created[storageCreatedKey], l.nodes[1].created[storageCreatedKey] = false, false
	l.settle()
	n := l.nodes[0]
	n.spec.Volumes[1].Delete = true
	if _, out, err := n.plan(n.input(true)); err != nil || out.Released[1] || len(out.Steps) > 0 {
		t.Errorf("before: %+v %v", out, err)
	}
	n.settle()
	if _, out, err := n.plan(n.input(true)); err != nil || !out.Released[1] {
		t.Errorf("after: %+v %v", out, err)
	}
	n.mustRun("lvremove", "--yes", "vg/web_00001")
}

func TestLayerRejectsForeignResource(t *testing.T) {
	l := newSimCluster(t, 2, 1, true)
	n := l.nodes[0]
	other := *n.spec.DRBD
	other.Secret = "c29tZWJvZHkgZWxzZQ=="
	original := n.spec.DRBD
	n.spec.DRBD = &other
	n.settle()
	for _, f := range []string{testResourceFile, "/var/lib/linstor.d/.backup/web.res"} {
		if err := n.m.Remove(context.Background(), f); err != nil {
			t.Fatal(err)
		}
	}
	n.spec.DRBD = original
	if _, _, err := n.runRound(); err == nil || !strings.Contains(err.Error(), "does not belong to Holdfast") {
		t.Errorf("error: %v", err)
	}
	// A foreign resource does not block a deletion, but a disk that it uses is not released.
	n.spec.Delete = true
	if _, out, err := n.runRound(); err != nil || len(out.Steps) > 0 {
		t.Errorf("steps %v, error %v", out.Steps, err)
	}
	in := n.input(true)
	in.Lower = map[int]layer.Device{0: {Path: testBackingDevice}}
	if _, out, _ := n.plan(in); out.Released[0] {
		t.Error("a disk that another resource uses was released")
	}
	in.Lower = map[int]layer.Device{0: {Path: "/dev/vg/else"}}
	if _, out, _ := n.plan(in); !out.Released[0] {
		t.Error("an unused disk was not released")
	}
	// With the matching shared secret, the resource is recognized as Holdfast's.
	n.spec.Delete, n.spec.DRBD = false, &other
	n.settle()
}

// The layer never overwrites foreign data or a device that it cannot inspect.
func TestLayerPreservesForeignData(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	n := l.nodes[0]
	n.ensureStorage()
	n.mustRun("mkfs.ext4", testBackingDevice)
	if _, _, err := n.runRound(); err == nil || !strings.Contains(err.Error(), "ext4") {
		t.Errorf("error: %v", err)
	}
	n.mustRun("wipefs", "--all", testBackingDevice)
	n.m.Register("blkid", func(*simhost.Machine, hostio.Cmd) hostio.Result {
		return hostio.Result{ExitCode: 2, Stderr: []byte("blkid: error: " + testBackingDevice + ": Input/output error")}
	})
	if _, _, err := n.runRound(); err == nil || !strings.Contains(err.Error(), "could not be checked") {
		t.Errorf("error: %v", err)
	}
}

// If DRBD rejects a configuration, the last applied configuration is restored.
func TestLayerRecovers(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	n := l.nodes[0]
	applied, err := n.m.ReadFile(context.Background(), testResourceFile)
	if err != nil {
		t.Fatal(err)
	}
	n.spec.DRBD.Options = []link.DRBDOption{{Name: "quorum", Value: "majority"}}
	in, out, err := n.plan(n.input(false))
	if err != nil || len(out.Steps) == 0 {
		t.Fatal(out.Steps, err)
	}
	steps := n.layer.Recover(in)
	writesFile := len(steps) == 1 && steps[0].Write != nil && steps[0].Write.Path == testResourceFile
	if !writesFile || string(steps[0].Write.Data) != string(applied) {
		t.Errorf("steps: %v", steps)
	}
}

// The bitmap slot of a deleted peer is freed exactly once.
func TestLayerForgetsPeers(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.settle()
	deleted := l.nodes[2]
	deleted.spec.Delete = true
	deleted.settle()
	l.nodes = l.nodes[:2]
	l.updateInstructions(func(d *link.DRBD) { d.Nodes, d.Forget = d.Nodes[:2], map[int]int64{2: 1} })
	l.settle()
	forgets := slices.DeleteFunc(l.nodes[0].commands(), func(c string) bool {
		return !strings.Contains(c, "forget-peer")
	})
	if len(forgets) != 1 {
		t.Errorf("forget-peer commands = %q, want one", forgets)
	}
}

// TestLayerCommandBudget counts the commands needed to create three replicas. Apart from the read-only
// commands, a handwritten script would need the same number.
func TestLayerCommandBudget(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	for _, n := range l.nodes {
		if _, err := n.layer.Scan(context.Background(), n.process); err != nil {
			t.Fatal(err)
		}
		n.m.ForgetCommands()
	}
	l.settle()
	var b strings.Builder
	for i, want := range []int{1 + 3 + 1, 1 + 1 + 1, 1 + 1 + 1} {
		n := l.nodes[i]
		changes, reads := 0, map[string]int{}
		for _, r := range n.m.Commands() {
			switch {
			case strings.HasPrefix(r.Argv[0], "lv"):
			case r.Modified:
				changes++
			default:
				reads[r.Argv[0]]++
			}
		}
		if changes != want {
			t.Errorf("%s: %d modifying commands, want %d", n.m.Name(), changes, want)
		}
		if reads["drbdmeta"] > 1 || reads["blkid"] > 1 || reads["drbdsetup"] > 4 {
			t.Errorf("%s: too many read-only commands: %v", n.m.Name(), reads)
		}
		fmt.Fprintf(&b, "%s\n    %s\n", n.m.Name(), strings.Join(n.commands(), "\n    "))
	}
	checkGolden(t, "commands-three-replicas.txt", []byte(b.String()))
}

// In the steady state, each round runs a single command.
func TestLayerSteadyStateRunsOneCommand(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	n := l.nodes[0]
	n.m.ForgetCommands()
	n.settle()
	if got := n.commands(); len(got) != 1 || !strings.HasPrefix(got[0], "drbdsetup events2") {
		t.Errorf("commands: %q", got)
	}
}
