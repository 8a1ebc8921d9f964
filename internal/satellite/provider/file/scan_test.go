package file

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// node is a simulated node with one thin pool.
type node struct {
	t    *testing.T
	m    *simhost.Machine
	pool provider.Pool
}

func newNode(t *testing.T, f simhost.FileSystem) *node {
	t.Helper()
	m := simhost.NewMachine("n1")
	f.CapacityBytes = 1 << 30
	m.MountFS(poolDir, f)
	return &node{t: t, m: m, pool: provider.Pool{Name: "p", Kind: v1.ProviderKindFileThin, Backing: poolDir}}
}

func (n *node) scan() (provider.PoolState, map[string]provider.ObservedDevice) {
	n.t.Helper()
	obs, err := New().Scan(context.Background(), n.m, []provider.Pool{n.pool})
	if err != nil {
		n.t.Fatal(err)
	}
	return obs.Pools[n.pool.Name], obs.Devices[n.pool.Name]
}

func (n *node) plan(name string, remove bool) ([]provider.Step, error) {
	n.t.Helper()
	state, devices := n.scan()
	var have *provider.ObservedDevice
	if d, found := devices[name]; found {
		have = &d
	}
	want := provider.Volume{UUID: testUUID, Name: name, SizeKiB: 1024}
	if remove {
		return New().PlanDelete(n.pool, want, have)
	}
	return New().Plan(n.pool, state, want, have)
}

func (n *node) create(name string) string {
	n.t.Helper()
	steps, err := n.plan(name, false)
	if err != nil {
		n.t.Fatal(err)
	}
	n.execute(steps)
	_, devices := n.scan()
	return devices[name].Path
}

func (n *node) execute(steps []provider.Step) {
	n.t.Helper()
	for _, s := range steps {
		if err := provider.Execute(context.Background(), n.m, s); err != nil {
			n.t.Fatal(err)
		}
	}
}

func (n *node) wantError(name string, remove bool, code v1.Code) {
	n.t.Helper()
	steps, err := n.plan(name, remove)
	if f, ok := apierror.As(err); !ok || f.Code != code || len(steps) != 0 {
		n.t.Errorf("plan (remove %v) = %v, %v, want an error with code %d", remove, steps, err, code.Number())
	}
}

func TestScanDetectsExternalChanges(t *testing.T) {
	const img = poolDir + "/r_00000.img"
	for name, c := range map[string]struct {
		change           func(n *node, dev string)
		plan, planDelete v1.Code // 0 means no error.
	}{
		"image deleted": {func(n *node, _ string) {
			n.m.PowerLoss(0)
			n.m.Restart()
			n.m.Unlink(img)
		}, v1.FailNotFoundVolume, 0},
		"image deleted while attached": {func(n *node, _ string) { n.m.Unlink(img) }, v1.FailNotFoundVolume, 0},
		"image deleted while in use": {func(n *node, dev string) {
			n.m.Unlink(img)
			n.must(n.m.AddHolder(dev, "drbd1000"))
		}, v1.FailNotFoundVolume, v1.FailInUse},
		"image replaced while attached": {func(n *node, _ string) {
			n.m.Unlink(img)
			n.must(n.m.AddForeignFile(img, 'f', 1<<20))
		}, v1.FailNotFoundVolume, v1.FailNotFoundVolume},
		"image truncated": {func(n *node, _ string) {
			n.must(n.m.ResizeFile(img, 1000))
		}, v1.FailInvalidVolumeSize, 0},
		"second loop device": {func(n *node, _ string) { n.addForeignLoop(img, 0) }, v1.FailInUse, 0},
		"loop device on a part of the image": {func(n *node, _ string) {
			n.m.PowerLoss(0)
			n.m.Restart()
			n.addForeignLoop(img, 4096)
		}, v1.FailInUse, 0},
		"mounted": {func(n *node, dev string) {
			n.must(n.m.Mount(dev, "/mnt"))
		}, 0, v1.FailInUse},
		"hard link to the image": {func(n *node, _ string) {
			n.must(n.m.HardLink(img, poolDir+"/backup"))
		}, 0, 0},
		"sidecar deleted": {func(n *node, _ string) {
			n.m.Unlink(sidecarPath(poolDir, "r_00000"))
		}, v1.FailExistsVolume, v1.FailExistsVolume},
		"image and sidecar deleted while attached": {func(n *node, _ string) {
			n.m.Unlink(sidecarPath(poolDir, "r_00000"))
			n.m.Unlink(img)
		}, v1.FailInUse, v1.FailInUse},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, simhost.FileSystem{Type: "ext4"})
			c.change(n, n.create("r_00000"))
			for remove, code := range map[bool]v1.Code{false: c.plan, true: c.planDelete} {
				if code != 0 {
					n.wantError("r_00000", remove, code)
				} else if _, err := n.plan("r_00000", remove); err != nil {
					t.Errorf("plan (remove %v): %v", remove, err)
				}
			}
		})
	}
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) addForeignLoop(img string, offset int64) {
	n.t.Helper()
	_, err := n.m.AddForeignLoop(img, offset)
	n.must(err)
}

// TestRemnant checks that only a volume that was never ready is known to hold no data.
func TestRemnant(t *testing.T) {
	for _, tt := range []struct {
		name string
		im   image
		want bool
	}{
		{"only the sidecar", image{Phase: phaseReady, SizeKiB: 1024}, true},
		{"an empty image", image{FileType: "f", Phase: phaseReserved}, true},
		{"an image that is being allocated", image{FileType: "f", Phase: phaseAllocating, Bytes: 4096}, true},
		{"a complete image", image{FileType: "f", Phase: phaseReady, SizeKiB: 1024, Bytes: 1 << 20}, false},
		{"a truncated image", image{FileType: "f", Phase: phaseReady, SizeKiB: 1024}, false},
		{"a foreign file under a reserved name", image{FileType: "f", Phase: phaseReserved, Bytes: 4096}, false},
		{"a file without a sidecar", image{FileType: "f"}, false},
		{"a sidecar that cannot be read", image{SidecarProblem: "it is empty"}, false},
		{"an attached image", image{
			FileType: "f",
			Phase:    phaseAllocating,
			Loops:    []attachment{{Device: "/dev/loop0"}},
		}, false},
	} {
		if got := tt.im.isRemnant(); got != tt.want {
			t.Errorf("%s: remnant %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestImageOfOddSizeIsUsable(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4"})
	dev := n.create("r_00000")
	n.must(n.m.ResizeFile(poolDir+"/r_00000.img", 1<<20+700))
	n.m.PowerLoss(0)
	n.m.Restart()
	steps, err := n.plan("r_00000", false)
	n.must(err)
	n.execute(steps)
	if size := n.m.DeviceSize(dev); size != 1<<20+512 {
		t.Errorf("device has %d bytes", size)
	}
	if steps, err = n.plan("r_00000", false); err != nil || len(steps) != 0 {
		t.Errorf("plan = %v, %v", steps, err)
	}
	if _, d := n.scan(); d["r_00000"].SizeKiB != 1024 {
		t.Errorf("usable size = %d KiB", d["r_00000"].SizeKiB)
	}
}

func TestRejectedDirectIOIsHarmless(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4", NoDirectIO: true})
	steps, err := n.plan("r_00000", false)
	n.must(err)
	last := steps[len(steps)-1]
	n.execute(steps[:len(steps)-1])
	if err := provider.Execute(context.Background(), n.m, last); err == nil {
		t.Error("the simulated losetup does not reject direct I/O")
	}
	if steps, err = n.plan("r_00000", false); err != nil || len(steps) != 0 {
		t.Errorf("after attaching without direct I/O: %v, %v", steps, err)
	}
}

func TestFileSystemsWithoutFallocate(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "zfs", NoFallocate: true})
	n.create("r_00001") // Thin volumes do not need fallocate.
	n.pool.Kind = v1.ProviderKindFile
	n.wantError("r_00000", false, v1.FailStoragePoolConfigurationError)

	n = newNode(t, simhost.FileSystem{Type: "newfs", NoFallocate: true})
	n.pool.Kind = v1.ProviderKindFile
	steps, err := n.plan("r_00000", false)
	n.must(err)
	var failed error
	for _, s := range steps {
		if failed = provider.Execute(context.Background(), n.m, s); failed != nil {
			break
		}
	}
	if failed == nil {
		t.Fatal("the simulated fallocate did not fail")
	}
	steps, err = n.plan("r_00000", true)
	n.must(err)
	n.execute(steps)
	if _, devices := n.scan(); len(devices) != 0 {
		t.Errorf("left behind: %v", devices)
	}
}

func TestTwoPoolsMayShareDirectory(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4"})
	n.create("r_00000")
	other := n.pool
	other.Name = "q"
	obs, err := New().Scan(context.Background(), n.m, []provider.Pool{n.pool, other})
	n.must(err)
	a, b := obs.Devices["p"]["r_00000"], obs.Devices["q"]["r_00000"]
	b.Pool = "p"
	if d := cmp.Diff(a, b); d != "" || a.UUID != testUUID {
		t.Errorf("pools differ: %s", d)
	}
}

func TestScanWithoutPoolsRunsNoCommands(t *testing.T) {
	m := simhost.NewMachine("n1")
	obs, err := New().Scan(context.Background(), m, []provider.Pool{{Name: "bad", Backing: "not/absolute"}})
	if err != nil || obs.Pools["bad"].Err == nil {
		t.Errorf("scan = %+v, %v", obs, err)
	}
	if c := m.Commands(); len(c) != 0 {
		t.Errorf("commands: %v", c)
	}
}

func TestScanCommandOrder(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4"})
	n.m.ForgetCommands()
	n.scan()
	got := ""
	for _, c := range n.m.Commands() {
		got += c.String() + "\n"
	}
	want := "losetup --list --json --output NAME,BACK-FILE,BACK-INO,BACK-MAJ:MIN,OFFSET,SIZELIMIT,AUTOCLEAR,RO\n" +
		"find -H /srv/pool -ignore_readdir_race -maxdepth 1 '(' -type d -o -name '*.img' -o -name '.*.img.holdfast' " +
		"')' -printf '" + listFormat + "'\n" +
		"df --block-size=1K --output=fstype,size,avail,file /srv/pool\n"
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestSnapshot(t *testing.T) {
	snap := provider.Volume{UUID: "snap", Name: New().SnapshotName("r_00000", "s1")}
	source := provider.Volume{UUID: testUUID, Name: "r_00000"}
	plan := func(n *node) ([]provider.Step, error) {
		state, devices := n.scan()
		var from, have *provider.ObservedDevice
		if d, found := devices[source.Name]; found {
			from = &d
		}
		if d, found := devices[snap.Name]; found {
			have = &d
		}
		return New().PlanSnapshot(n.pool, state, source, from, snap, have)
	}
	for k := range 12 {
		t.Run(fmt.Sprintf("crash after change %d", k), func(t *testing.T) {
			n := newNode(t, simhost.FileSystem{Type: "xfs", Reflink: true})
			dev := n.create("r_00000")
			n.must(n.m.WriteContent(dev, simhost.KeyUserData, "at snapshot"))
			steps, err := plan(n)
			n.must(err)
			n.m.SetFaults(simhost.AfterChange(k, simhost.Fault{Kind: simhost.PowerLoss, LostChanges: -1}))
			for _, s := range steps {
				if err := provider.Execute(context.Background(), n.m, s); err != nil {
					break
				}
			}
			n.m.SetFaults(nil)
			n.m.Restart()
			n.create("r_00000")
			steps, err = plan(n)
			n.must(err)
			n.execute(steps)
			if steps, err = plan(n); err != nil || len(steps) != 0 {
				t.Errorf("second plan = %v, %v", steps, err)
			}
			n.must(n.m.WriteContent(dev, simhost.KeyUserData, "later"))
			clone, err := n.m.AddForeignLoop(imagePath(poolDir, snap.Name), 0)
			n.must(err)
			if got := n.m.ReadContent(clone, simhost.KeyUserData); got != "at snapshot" {
				t.Errorf("data of the snapshot = %q", got)
			}
		})
	}
	t.Run("foreign file", func(t *testing.T) {
		n := newNode(t, simhost.FileSystem{Type: "xfs", Reflink: true})
		n.create("r_00000")
		n.must(n.m.AddForeignFile(imagePath(poolDir, snap.Name), 'f', 100))
		if steps, err := plan(n); err == nil || len(steps) != 0 {
			t.Errorf("plan = %v, %v", steps, err)
		}
		if d := n.m.ModifiedForeignObjects(); len(d) != 0 {
			t.Error(d)
		}
	})
	t.Run("no source", func(t *testing.T) {
		if steps, err := plan(newNode(t, simhost.FileSystem{Type: "xfs"})); err == nil || len(steps) != 0 {
			t.Errorf("plan = %v, %v", steps, err)
		}
	})
}

// BenchmarkScan measures one scan of a node with thirty volumes.
func BenchmarkScan(b *testing.B) {
	m := simhost.NewMachine("n1")
	pool := provider.Pool{Name: "p", Kind: v1.ProviderKindFileThin, Backing: "/tmp"}
	for i := range 30 {
		want := provider.Volume{UUID: testUUID, Name: fmt.Sprintf("r_%05d", i), SizeKiB: 1024}
		obs, err := New().Scan(context.Background(), m, []provider.Pool{pool})
		if err != nil {
			b.Fatal(err)
		}
		steps, err := New().Plan(pool, obs.Pools["p"], want, nil)
		if err != nil {
			b.Fatal(err)
		}
		for _, s := range steps {
			if err := provider.Execute(context.Background(), m, s); err != nil {
				b.Fatal(err)
			}
		}
	}
	var h hostio.Host = m
	b.ReportAllocs()
	for b.Loop() {
		if _, err := New().Scan(context.Background(), h, []provider.Pool{pool}); err != nil {
			b.Fatal(err)
		}
		m.ForgetCommands()
	}
}

func TestImageAttachedTwiceIsNotTakenOver(t *testing.T) {
	const name = "r_00000"
	n := newNode(t, simhost.FileSystem{Type: "ext4"})
	n.create(name)
	n.execute([]provider.Step{{Remove: sidecarPath(poolDir, name)}})
	for _, want := range []string{"take over the image", "more than one loop device"} {
		state, devices := n.scan()
		steps, err := New().Plan(n.pool, state,
			provider.Volume{UUID: testUUID, Name: name, SizeKiB: 1024, TakeOver: true}, new(devices[name]))
		got := fmt.Sprint(err)
		if len(steps) > 0 {
			got = steps[0].Why
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		n.addForeignLoop(imagePath(poolDir, name), 0)
	}
}
