package devmapper_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/cache"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/layertest"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/writecache"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// fixture is a simulated node with one origin disk, two cache disks and the layer under test.
type fixture struct {
	t     *testing.T
	m     *simhost.Machine
	l     layer.Layer
	props map[string]string
	// cachedDevice is the device that the layer creates.
	cachedDevice string
	partPaths    map[string]string
	// lowerKiB is the size of the origin device.
	lowerKiB int64
	deleting bool
}

func fixtures() map[string]func(t *testing.T) *fixture {
	return map[string]func(t *testing.T) *fixture{
		"writecache": func(t *testing.T) *fixture {
			return newFixture(t, writecache.New(), "/dev/mapper/linstor_writecache_r_00000",
				map[string]string{"Writecache/Size": "1%"},
				map[string]string{".cache": "/dev/vdc"})
		},
		"cache": func(t *testing.T) *fixture {
			return newFixture(t, cache.New(), "/dev/mapper/linstor_cache_r_00000",
				map[string]string{"Cache/OpMode": "writeback"},
				map[string]string{".dmcache_meta": "/dev/vdc", ".dmcache_cache": "/dev/vdd"})
		},
	}
}

func newFixture(t *testing.T, l layer.Layer, top string, props, suffixes map[string]string) *fixture {
	t.Helper()
	m := simhost.NewMachine("n1")
	simhost.NewCaches(m)
	for i, d := range []string{"/dev/vdb", "/dev/vdc", "/dev/vdd"} {
		m.AddDisk(d, fmt.Sprint("s", i), 1<<30)
	}
	return &fixture{t: t, m: m, l: l, props: props, cachedDevice: top, partPaths: suffixes, lowerKiB: 512 << 10}
}

func (b *fixture) input(down, mayCreate bool) layer.Input {
	v := link.Volume{Number: 0, UUID: "u-0", SizeKiB: b.lowerKiB, Props: b.props, Delete: b.deleting}
	in := layer.Input{
		Resource:       &link.Resource{Name: "r", UUID: "u", Volumes: []link.Volume{v}},
		Volumes:        []link.Volume{v},
		Down:           down,
		EntireResource: down,
	}
	if down {
		return in
	}
	lower := layer.Device{
		Path:       "/dev/vdb",
		SizeKiB:    b.lowerKiB,
		Present:    true,
		ZeroFilled: true,
		Parts:      map[string]layer.Device{},
	}
	for s, p := range b.partPaths {
		lower.Parts[s] = layer.Device{Path: p, SizeKiB: 1 << 20, Present: true}
	}
	in.Lower, in.MayCreate = map[int]layer.Device{0: lower}, map[int]bool{0: mayCreate}
	return in
}

func (b *fixture) planOnce(h hostio.Host, in layer.Input) (layer.Output, error) {
	return layertest.PlanOnce(b.l, h, in)
}

func (b *fixture) settle(h hostio.Host, in layer.Input) (layer.Output, error) {
	return layertest.Settle(b.t, b.l, h, in)
}

func (b *fixture) mustSettle(h hostio.Host, in layer.Input) layer.Output {
	b.t.Helper()
	return layertest.MustSettle(b.t, b.l, h, in)
}

func (b *fixture) write(value string) {
	b.t.Helper()
	if err := b.m.WriteContent(b.cachedDevice, simhost.KeyUserData, value); err != nil {
		b.t.Fatal(err)
	}
}

func forEachLayer(t *testing.T, test func(t *testing.T, b *fixture)) {
	t.Helper()
	all := fixtures()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) { test(t, all[name](t)) })
	}
}

// TestUpWriteDown checks that written data is on the origin device after the layer is taken down.
func TestUpWriteDown(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		out := b.mustSettle(b.m, b.input(false, true))
		d := out.Devices[0]
		provided := d.Present && d.Path == b.cachedDevice && d.SizeKiB == b.lowerKiB
		if !out.Created[0] || !provided || d.ZeroFilled {
			t.Errorf("created %v, device %+v", out.Created[0], d)
		}
		b.write("precious")
		if got := b.m.ReadContent("/dev/vdb", simhost.KeyUserData); got != "" {
			t.Fatalf("the origin device has %q immediately, so the test would prove nothing", got)
		}
		if out = b.mustSettle(b.m, b.input(true, false)); !out.Released[0] {
			t.Error("not released")
		}
		if got := b.m.ReadContent("/dev/vdb", simhost.KeyUserData); got != "precious" {
			t.Errorf("the origin device has %q after the layer was taken down", got)
		}
	})
}

// TestCrashAtEveryStep checks that, after a crash or power loss at any step, no written data is lost and the
// layer reaches the desired state.
func TestCrashAtEveryStep(t *testing.T) {
	for name, kind := range map[string]simhost.FaultKind{
		"crash":   simhost.Crash,
		"power":   simhost.PowerLoss,
		"hang":    simhost.Hang,
		"unknown": simhost.UnknownOutcome,
	} {
		forEachLayer(t, func(t *testing.T, fresh *fixture) {
			for n := range 6 {
				b := fixtures()[strings.Split(fresh.cachedDevice, "_")[1]](t)
				b.m.SetFaults(simhost.AfterChange(n, simhost.Fault{Kind: kind, LostChanges: -1}))
				_, _ = b.settle(b.m.Process(), b.input(false, true))
				b.m.SetFaults(nil)
				b.mustSettle(b.m.Process(), b.input(false, true))
				b.write("precious")
				b.m.SetFaults(simhost.AfterChange(n, simhost.Fault{Kind: kind, LostChanges: -1}))
				_, _ = b.settle(b.m.Process(), b.input(true, false))
				b.m.SetFaults(nil)
				// The deletion is canceled. The create grant is present again and must not destroy the data.
				b.mustSettle(b.m.Process(), b.input(false, true))
				if got := b.m.ReadContent(b.cachedDevice, simhost.KeyUserData); got != "precious" {
					t.Fatalf("%s after change %d: the device has %q", name, n, got)
				}
				b.mustSettle(b.m.Process(), b.input(true, false))
				if got := b.m.ReadContent("/dev/vdb", simhost.KeyUserData); got != "precious" {
					t.Fatalf("%s after change %d: the origin device has %q", name, n, got)
				}
			}
		})
	}
}

// TestPowerLossPreservesCache checks that the device comes back after a reboot without a grant, including
// data that was only in the cache.
func TestPowerLossPreservesCache(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		b.mustSettle(b.m, b.input(false, true))
		b.write("precious")
		b.m.PowerLoss(0)
		p := b.m.Process()
		out, err := b.planOnce(p, b.input(false, false))
		if err != nil || len(out.Steps) != 1 || out.Steps[0].Effect != provider.EffectAttach {
			t.Fatalf("steps %v, error %v; want a single attach step", out.Steps, err)
		}
		b.mustSettle(p, b.input(false, false))
		if got := b.m.ReadContent(b.cachedDevice, simhost.KeyUserData); got != "precious" {
			t.Errorf("the device has %q", got)
		}
	})
}

// TestLostCacheIsReported checks that a cache without a superblock is reported as an error instead of being
// treated as empty.
func TestLostCacheIsReported(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		_, err := b.settle(b.m, b.input(false, false))
		layertest.WantError(t, err, "superblock")
		if b.m.DeviceSize(b.cachedDevice) >= 0 {
			t.Error("the device was started")
		}
	})
}

// TestCacheDevicesAreRequired checks that the origin device is not provided without its cache.
func TestCacheDevicesAreRequired(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		for s := range b.partPaths {
			in := b.input(false, true)
			in.Lower[0].Parts[s] = layer.Device{}
			out, err := b.planOnce(b.m, in)
			onlyWaits := len(out.Steps) == 0 && len(out.Devices) == 0 && len(out.Waiting) == 1
			if err != nil || !onlyWaits {
				t.Errorf("without %s: %+v, %v", s, out, err)
			}
		}
	})
}

// TestForeign checks that a device with the same name but a different UUID is left untouched.
func TestForeign(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		b.mustSettle(b.m, b.input(false, true))
		other := b.input(false, true)
		other.Volumes[0].UUID = "u-other"
		_, err := b.planOnce(b.m, other)
		layertest.WantError(t, err, "UUID")
		other = b.input(true, false)
		other.Volumes[0].UUID = "u-other"
		if out := b.mustSettle(b.m, other); !out.Released[0] || b.m.DeviceSize(b.cachedDevice) < 0 {
			t.Error("a foreign device was removed or blocks the deletion")
		}
	})
}

// TestInUse checks that an open device is not taken down.
func TestInUse(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		b.mustSettle(b.m, b.input(false, true))
		if err := b.m.Mount(b.cachedDevice, "/mnt"); err != nil {
			t.Fatal(err)
		}
		_, err := b.settle(b.m, b.input(true, false))
		layertest.WantError(t, err, "open")
	})
}

// TestGrow checks that growing the origin device grows the cached device and preserves its data.
func TestGrow(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		b.mustSettle(b.m, b.input(false, true))
		b.write("precious")
		b.lowerKiB *= 2
		out := b.mustSettle(b.m, b.input(false, false))
		if got := b.m.ReadContent(b.cachedDevice, simhost.KeyUserData); out.Devices[0].SizeKiB != b.lowerKiB ||
			got != "precious" {
			t.Errorf("size %d, data %q", out.Devices[0].SizeKiB, got)
		}
	})
}

// TestCommands checks the exact command lines.
func TestCommands(t *testing.T) {
	want := map[string][]string{
		"writecache": {
			"dmsetup create linstor_writecache_r_00000 --uuid HOLDFAST-WRITECACHE-u-0 --table '0 1048576 writecache " +
				"s /dev/vdb /dev/vdc 4096 0'",
			"dmsetup message linstor_writecache_r_00000 0 flush",
			"dmsetup remove --retry linstor_writecache_r_00000",
		},
		"cache": {
			"dmsetup create linstor_cache_r_00000 --uuid HOLDFAST-CACHE-u-0 --table '0 1048576 cache /dev/vdc " +
				"/dev/vdd /dev/vdb 4096 1 writeback smq 0'",
			"dmsetup load linstor_cache_r_00000 --table '0 1048576 cache /dev/vdc /dev/vdd /dev/vdb 4096 1 " +
				"writeback cleaner 0'",
			"dmsetup resume linstor_cache_r_00000",
		},
	}
	forEachLayer(t, func(t *testing.T, b *fixture) {
		var got []string
		record := func(in layer.Input) {
			out, err := b.planOnce(b.m, in)
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range out.Steps {
				got = append(got, s.String())
			}
		}
		record(b.input(false, true))
		b.mustSettle(b.m, b.input(false, true))
		b.write("precious")
		record(b.input(true, false))
		if diff := cmp.Diff(want[strings.Split(b.cachedDevice, "_")[1]], got); diff != "" {
			t.Error(diff)
		}
	})
}

// TestSupport checks that a missing tool or module is reported.
func TestSupport(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		if s := b.l.Support(context.Background(), b.m); len(s.Reasons) > 0 {
			t.Errorf("unexpected reasons on a supported node: %v", s.Reasons)
		}
		b.m.Uninstall("modprobe")
		b.m.Uninstall("dmsetup")
		s := b.l.Support(context.Background(), b.m)
		if got := strings.Join(s.Reasons, "; "); !strings.Contains(got, "dmsetup") ||
			!strings.Contains(got, "module dm-") {
			t.Errorf("reasons: %s", got)
		}
	})
}
