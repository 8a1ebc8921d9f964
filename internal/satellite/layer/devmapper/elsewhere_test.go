package devmapper_test

import (
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/devmapper"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/layertest"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/writecache"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// deleteKeepingRemoteData returns the input that deletes a replica whose data remains on another node.
func (b *fixture) deleteKeepingRemoteData() layer.Input {
	up := b.input(false, false)
	in := b.input(true, false)
	in.Volumes[0].Delete, in.Volumes[0].DataElsewhere = true, true
	in.Lower = map[int]layer.Device{0: {Parts: up.Lower[0].Parts}}
	return in
}

// TestDataElsewhere checks that a cache whose data remains on another node is discarded after it has been
// written back, and is then no longer assumed to hold data.
func TestDataElsewhere(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		b.mustSettle(b.m, b.input(false, true))
		b.write("precious")
		out := b.mustSettle(b.m, b.deleteKeepingRemoteData())
		if !out.Released[0] || len(out.Goals) > 0 {
			t.Errorf("released %v, goals %v", out.Released, out.Goals)
		}
		if got := b.m.ReadContent("/dev/vdb", simhost.KeyUserData); got != "precious" {
			t.Errorf("the origin device has %q", got)
		}
	})
}

// TestStoppedCacheIsNotReleased checks that a cache that is not running is not released while its superblock
// is present, unreadable or unknown.
func TestStoppedCacheIsNotReleased(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		b.mustSettle(b.m, b.input(false, true))
		b.write("precious")
		b.m.PowerLoss(0)
		p := b.m.Process()
		wantDrainGoal := func(when string, in layer.Input) {
			out, err := b.planOnce(p, in)
			requestsDrain := out.Goals[0] == layer.GoalDrain && !out.Released[0] && len(out.Steps) == 0
			if err != nil || !requestsDrain {
				t.Errorf("%s: goals %v, released %v, steps %v, %v", when, out.Goals, out.Released, out.Steps, err)
			}
		}
		wantDrainGoal("after a power loss", b.deleteKeepingRemoteData())
		in := b.deleteKeepingRemoteData()
		for s, d := range in.Lower[0].Parts {
			d.Path, d.Present = "", false
			in.Lower[0].Parts[s] = d
		}
		wantDrainGoal("with inactive cache devices", in)
		in.Released = map[int]bool{0: true}
		if out, err := b.planOnce(p, in); err != nil || !out.Released[0] {
			t.Errorf("already released: %+v, %v", out, err)
		}
		in = b.deleteKeepingRemoteData()
		in.Lower[0] = layer.Device{}
		_, err := b.planOnce(p, in)
		layertest.WantError(t, err, "unknown whether")
		in = b.deleteKeepingRemoteData()
		in.Lower[0] = layer.Device{Parts: map[string]layer.Device{}}
		for s := range b.partPaths {
			in.Lower[0].Parts[s] = layer.Device{}
		}
		if out, err := b.planOnce(p, in); err != nil || !out.Released[0] {
			t.Errorf("without cache devices: %+v, %v", out, err)
		}
	})
}

// TestClusterWideDeletionSkipsWriteback checks that the cache of a volume that the NVMe target is also
// deleting is not written back, because the volume may already be gone from the target.
func TestClusterWideDeletionSkipsWriteback(t *testing.T) {
	forEachLayer(t, func(t *testing.T, b *fixture) {
		b.mustSettle(b.m, b.input(false, true))
		b.write("obsolete")
		in := b.deleteKeepingRemoteData()
		in.Volumes[0].DataElsewhere = false
		in.Resource.NVMe = &link.NVMe{Initiator: true}
		out, err := b.planOnce(b.m, in)
		if err != nil || len(out.Steps) != 1 || !strings.HasPrefix(out.Steps[0].String(), "dmsetup remove") {
			t.Errorf("steps %v, %v", out.Steps, err)
		}
		in.Resource.Delete = true
		if out, err = b.planOnce(b.m, in); err != nil || len(out.Steps) == 1 {
			t.Errorf("when only the replica is deleted: steps %v, %v", out.Steps, err)
		}
	})
}

// TestBrokenCacheIsKept checks that a cache that cannot be written back is removed if its data is being
// destroyed, but kept if the data remains on another node.
func TestBrokenCacheIsKept(t *testing.T) {
	b := fixtures()["writecache"](t)
	for _, elsewhere := range []bool{false, true} {
		in := b.deleteKeepingRemoteData()
		in.Volumes[0].DataElsewhere = elsewhere
		in.Observed = map[string]devmapper.Device{"linstor_writecache_r_00000": {
			Name:    "linstor_writecache_r_00000",
			UUID:    "HOLDFAST-WRITECACHE-u-0",
			Sectors: 1 << 20,
			Table:   []string{"s", "/dev/vdb", "/dev/vdc", "4096", "0"},
			Status:  []string{"5", "1000", "900", "0"},
		}}
		out, err := writecache.New().Plan(in)
		if !elsewhere && (err != nil || len(out.Steps) != 1) {
			t.Errorf("want a single removal step if the data is destroyed: %v, %v", out.Steps, err)
		}
		if elsewhere && len(out.Steps) > 0 {
			t.Errorf("steps %v", out.Steps)
		}
		if elsewhere {
			layertest.WantError(t, err, "not written back")
		}
	}
}
