package bcache_test

import (
	"context"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/bcache"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/layertest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	backingDisk, cacheDisk, bcacheDevice = "/dev/vdb", "/dev/vdc", "/dev/bcache0"
	sizeKiB                              = 512 << 10
)

// fixture is a simulated node with a slow backing disk and a fast cache disk.
type fixture struct {
	t        *testing.T
	m        *simhost.Machine
	bcache   *simhost.Bcache
	props    map[string]string
	lowerKiB int64
	uuid     string
	deleting bool
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	m := simhost.NewMachine("n1")
	b := simhost.NewBcache(m)
	m.AddDisk(backingDisk, "s", (sizeKiB+8)<<10)
	m.AddDisk(cacheDisk, "f", 1<<30)
	return &fixture{
		t:        t,
		m:        m,
		bcache:   b,
		props:    map[string]string{"BCache/Writeback": "True"},
		lowerKiB: sizeKiB + 8,
		uuid:     "u-0",
	}
}

func (b *fixture) input(down, mayCreate bool) layer.Input {
	v := link.Volume{Number: 0, UUID: b.uuid, SizeKiB: b.lowerKiB - 8, Props: b.props, Delete: b.deleting}
	lower := layer.Device{Path: backingDisk, SizeKiB: b.lowerKiB, Present: true, ZeroFilled: true,
		Parts: map[string]layer.Device{".bcache": {Path: cacheDisk, SizeKiB: 1 << 20, Present: true}}}
	return layer.Input{
		Resource:       &link.Resource{Name: "r", UUID: "u", Volumes: []link.Volume{v}},
		Volumes:        []link.Volume{v},
		Down:           down,
		EntireResource: down,
		Lower:          map[int]layer.Device{0: lower},
		MayCreate:      map[int]bool{0: mayCreate},
	}
}

func planOnce(h hostio.Host, in layer.Input) (layer.Output, error) {
	return layertest.PlanOnce(bcache.New(), h, in)
}

func (b *fixture) settle(h hostio.Host, in layer.Input) (layer.Output, error) {
	return layertest.Settle(b.t, bcache.New(), h, in)
}

func (b *fixture) mustSettle(h hostio.Host, in layer.Input) layer.Output {
	b.t.Helper()
	return layertest.MustSettle(b.t, bcache.New(), h, in)
}

func (b *fixture) write(value string) {
	b.t.Helper()
	if err := b.m.WriteContent(bcacheDevice, simhost.KeyUserData, value); err != nil {
		b.t.Fatal(err)
	}
}

func (b *fixture) checkData(device, want string) {
	b.t.Helper()
	if got := b.m.ReadContent(device, simhost.KeyUserData); got != want {
		b.t.Errorf("%s holds %q, want %q", device, got, want)
	}
}

// TestUpWriteDown checks that written data is on the backing device after the layer is taken down.
func TestUpWriteDown(t *testing.T) {
	for _, udev := range []bool{false, true} {
		b := newFixture(t)
		b.bcache.Udev = udev
		out := b.mustSettle(b.m, b.input(false, true))
		d := out.Devices[0]
		provided := d.Present && d.Path == bcacheDevice && d.SizeKiB == sizeKiB
		if !out.Created[0] || !provided {
			t.Errorf("created %v, device %+v", out.Created[0], d)
		}
		b.write("precious")
		b.checkData(backingDisk, "")
		if out = b.mustSettle(b.m, b.input(true, false)); !out.Released[0] {
			t.Error("not released")
		}
		b.checkData(backingDisk, "precious")
		if b.m.DeviceSize(bcacheDevice) >= 0 {
			t.Error("the device still exists")
		}
		b.mustSettle(b.m, b.input(false, false))
		b.checkData(bcacheDevice, "precious")
	}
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
		for n := range 8 {
			b := newFixture(t)
			b.bcache.Udev = n%2 == 1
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
			if got := b.m.ReadContent(bcacheDevice, simhost.KeyUserData); got != "precious" {
				t.Fatalf("%s after change %d: the device has %q", name, n, got)
			}
			b.mustSettle(b.m.Process(), b.input(true, false))
			if got := b.m.ReadContent(backingDisk, simhost.KeyUserData); got != "precious" {
				t.Fatalf("%s after change %d: the backing device has %q", name, n, got)
			}
		}
	}
}

// TestPowerLossPreservesCache checks that the device comes back after a reboot without a grant, including
// data that was only in the cache.
func TestPowerLossPreservesCache(t *testing.T) {
	b := newFixture(t)
	b.mustSettle(b.m, b.input(false, true))
	b.write("precious")
	b.m.PowerLoss(0)
	p := b.m.Process()
	out, err := planOnce(p, b.input(false, false))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range out.Steps {
		if s.Effect != provider.EffectAttach {
			t.Errorf("step %s has effect %s, want attach", s, s.Effect)
		}
	}
	b.mustSettle(p, b.input(false, false))
	b.checkData(bcacheDevice, "precious")
}

// TestLostSuperblocks checks that a missing superblock is reported as an error and that nothing is written to
// the device.
func TestLostSuperblocks(t *testing.T) {
	for device, mayCreate := range map[string]bool{cacheDisk: true, backingDisk: false} {
		b := newFixture(t)
		b.mustSettle(b.m, b.input(false, true))
		b.mustSettle(b.m, b.input(true, false))
		if err := b.m.WriteContent(device, "bcache-super", ""); err != nil {
			t.Fatal(err)
		}
		_, err := b.settle(b.m, b.input(false, mayCreate))
		layertest.WantError(t, err, "superblock")
		if b.m.ReadContent(device, "bcache-super") != "" {
			t.Errorf("%s got a new superblock", device)
		}
	}
}

// TestStaleSuperblock checks that a superblock left by an earlier volume is replaced under the create grant
// and causes an error without it.
func TestStaleSuperblock(t *testing.T) {
	b := newFixture(t)
	b.mustSettle(b.m, b.input(false, true))
	b.mustSettle(b.m, b.input(true, false))
	b.uuid = "u-later"
	_, err := b.settle(b.m, b.input(false, false))
	layertest.WantError(t, err, "superblock")
	out := b.mustSettle(b.m, b.input(false, true))
	if !out.Devices[0].Present {
		t.Errorf("device %+v", out.Devices[0])
	}
}

// TestCacheDeviceIsRequired checks that the backing device is not provided without its cache.
func TestCacheDeviceIsRequired(t *testing.T) {
	b := newFixture(t)
	in := b.input(false, true)
	in.Lower[0].Parts[".bcache"] = layer.Device{}
	out, err := planOnce(b.m, in)
	onlyWaits := len(out.Steps) == 0 && len(out.Devices) == 0 && len(out.Waiting) == 1
	if err != nil || !onlyWaits {
		t.Errorf("without the cache device: %+v, %v", out, err)
	}
}

// TestInUse checks that a mounted device is neither taken down nor stopped for a resize, and that it grows
// once it is unmounted.
func TestInUse(t *testing.T) {
	b := newFixture(t)
	b.mustSettle(b.m, b.input(false, true))
	b.write("precious")
	if err := b.m.Mount(bcacheDevice, "/mnt"); err != nil {
		t.Fatal(err)
	}
	_, err := b.settle(b.m, b.input(true, false))
	layertest.WantError(t, err, "mounted")
	b.lowerKiB = 2 * (sizeKiB + 8)
	if err := b.m.Grow(backingDisk, b.lowerKiB<<10); err != nil {
		t.Fatal(err)
	}
	_, err = b.settle(b.m, b.input(false, false))
	layertest.WantError(t, err, "mounted")
	if err := b.m.Release(bcacheDevice); err != nil {
		t.Fatal(err)
	}
	out := b.mustSettle(b.m, b.input(false, false))
	if out.Devices[0].SizeKiB != b.lowerKiB-8 {
		t.Errorf("size %d KiB, want %d", out.Devices[0].SizeKiB, b.lowerKiB-8)
	}
	b.checkData(bcacheDevice, "precious")
}

// TestCacheMode checks that the cache mode follows the property.
func TestCacheMode(t *testing.T) {
	b := newFixture(t)
	b.mustSettle(b.m, b.input(false, true))
	b.write("precious")
	b.props = nil
	b.mustSettle(b.m, b.input(false, false))
	b.write("through")
	b.checkData(backingDisk, "through")
}

// TestCommands checks the exact command lines.
func TestCommands(t *testing.T) {
	b := newFixture(t)
	b.props = map[string]string{
		"BCache/Writeback":              "True",
		"BCache/Discard":                "True",
		"BCache/CacheReplacementPolicy": "fifo",
		"BCache/Blocksize":              "4096",
		"BCache/Bucketsize":             "1048576",
		"BCache/DataOffset":             "32",
	}
	const set = "8e4eba16-4856-5173-bb17-bad6fcacd270"
	var got []string
	record := func(in layer.Input) {
		out, err := planOnce(b.m, in)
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
	want := []string{
		"modprobe bcache",
		"make-bcache --cset-uuid " + set +
			" --block 4096 --bucket 1048576 --discard --cache_replacement_policy=fifo -C /dev/vdc",
		"make-bcache --cset-uuid " + set + " --block 4096 --bucket 1048576 --data-offset 32 --writeback -B /dev/vdb",
		"tee /sys/fs/bcache/register_quiet",
		"tee /sys/fs/bcache/register_quiet",
		"tee /sys/fs/bcache/" + set + "/bdev0/writeback_delay",
		"tee /sys/fs/bcache/" + set + "/bdev0/writeback_percent",
		"tee /sys/fs/bcache/" + set + "/bdev0/writeback_running",
		"tee /sys/fs/bcache/" + set + "/bdev0/cache_mode",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestBadProperties checks that the error names the invalid property.
func TestBadProperties(t *testing.T) {
	for key, value := range map[string]string{
		"BCache/Blocksize":              "1000",
		"BCache/Bucketsize":             "1",
		"BCache/DataOffset":             "9",
		"BCache/CacheReplacementPolicy": "random",
	} {
		b := newFixture(t)
		b.props = map[string]string{key: value}
		_, err := b.settle(b.m, b.input(false, true))
		layertest.WantError(t, err, value)
		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: error %v does not name the property", key, value, err)
		}
	}
}

// TestSizes checks that the requested size is usable and that the cache has at least its minimum size.
func TestSizes(t *testing.T) {
	l := bcache.New()
	for _, props := range []map[string]string{nil, {"BCache/DataOffset": "2048"}} {
		v := &link.Volume{Props: props}
		for _, want := range []int64{4, 4096, 1 << 20, 1<<20 + 1} {
			lower, err := l.LowerKiB(&link.Resource{}, v, want)
			if err != nil {
				t.Fatal(err)
			}
			if upper, err := l.UpperKiB(&link.Resource{}, v, lower); err != nil || upper < want || upper > want+3 {
				t.Errorf("%v: %d KiB need a lower device of %d KiB, of which %d are usable (%v)",
					props, want, lower, upper, err)
			}
		}
		if _, err := l.UpperKiB(&link.Resource{Name: "r"}, v, 8); err == nil {
			t.Error("a device that only fits the superblock was accepted")
		}
	}
	for size, want := range map[string]int64{"": 512 << 10, "100%": 1 << 20, "786432": 768 << 10} {
		parts, err := l.Parts(nil, &link.Volume{Props: map[string]string{"BCache/Size": size}}, 1<<20)
		matches := len(parts) == 1 && parts[0].SizeKiB == want && parts[0].Suffix == ".bcache"
		if err != nil || !matches {
			t.Errorf("%q of 1 GiB: %+v, %v; want %d KiB", size, parts, err, want)
		}
	}
}

// TestSupport checks that a missing tool or module is reported.
func TestSupport(t *testing.T) {
	b := newFixture(t)
	if s := bcache.New().Support(context.Background(), b.m); len(s.Reasons) > 0 {
		t.Errorf("unexpected reasons on a supported node: %v", s.Reasons)
	}
	b.m.Uninstall("modprobe")
	b.m.Uninstall("make-bcache")
	s := bcache.New().Support(context.Background(), b.m)
	if got := strings.Join(s.Reasons, "; "); !strings.Contains(got, "bcache-tools") ||
		!strings.Contains(got, "module bcache") {
		t.Errorf("reasons: %s", got)
	}
}
