package zfs_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const uuidSnap = "77777777-2222-4333-8444-555555555555"

// fixture is a simulated node with a pool on which plans are executed.
type fixture struct {
	t    *testing.T
	m    *simhost.Machine
	z    *simhost.ZFS
	pool provider.Pool
}

func newFixture(t *testing.T) *fixture {
	b := &fixture{t: t, m: simhost.NewMachine("n1"), pool: thickPool()}
	b.m.AddDisk("/dev/vdb", "b", 1<<30)
	b.z = simhost.NewZFS(b.m)
	if err := b.z.AddPool("tank", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	return b
}

func (b *fixture) scan() provider.Observation {
	b.t.Helper()
	obs, err := zfs.New().Scan(context.Background(), b.m, []provider.Pool{b.pool})
	if err != nil {
		b.t.Fatal(err)
	}
	return obs
}

// execute runs at most the first limit steps of a plan.
func (b *fixture) execute(limit int, steps []provider.Step, err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
	for _, s := range steps[:min(limit, len(steps))] {
		if err := provider.Execute(context.Background(), b.m, s); err != nil {
			b.t.Fatal(err)
		}
	}
}

func (b *fixture) create(v provider.Volume) {
	b.t.Helper()
	steps, err := zfs.New().Plan(b.pool, b.scan().Pools["fat"], v, findDevice(b.scan(), "fat", v.Name))
	b.execute(allSteps, steps, err)
}

func (b *fixture) snapshot(of provider.Volume, s provider.Volume) {
	b.t.Helper()
	obs := b.scan()
	steps, err := zfs.New().PlanSnapshot(b.pool, obs.Pools["fat"], of, findDevice(obs, "fat", of.Name), s,
		findDevice(obs, "fat", s.Name))
	b.execute(allSteps, steps, err)
}

func (b *fixture) remove(v provider.Volume, limit int) {
	b.t.Helper()
	steps, err := zfs.New().PlanDelete(b.pool, v, findDevice(b.scan(), "fat", v.Name))
	b.execute(limit, steps, err)
}

func (b *fixture) sweep() (done int) {
	b.t.Helper()
	for _, steps := range zfs.New().PlanSweep([]provider.Pool{b.pool}, b.scan()) {
		b.execute(allSteps, steps, nil)
		done++
	}
	return done
}

// TestDeferredDeletion checks that a volume with a snapshot frees its name for a new volume, no matter where
// the deletion is interrupted. The snapshot stays accessible, and the volume is removed after the snapshot.
func TestDeferredDeletion(t *testing.T) {
	for stepsDone := range 5 {
		t.Run(fmt.Sprint(stepsDone), func(t *testing.T) {
			b := newFixture(t)
			old, next := vol("r_00000", uuidA, 8192), vol("r_00000", uuidC, 8192)
			snap := provider.Volume{Name: "r_00000@s1", UUID: uuidSnap}
			b.create(old)
			b.snapshot(old, snap)
			b.remove(old, stepsDone)
			if stepsDone < 3 && b.sweep() > 0 {
				t.Fatal("a volume that had not been renamed was removed")
			}
			b.remove(old, allSteps)
			b.create(next)
			obs := b.scan()
			if d := findDevice(obs, "fat", "r_00000"); d == nil || d.UUID != uuidC {
				t.Fatalf("unexpected new volume %+v", d)
			}
			s := findDevice(obs, "fat", snap.Name)
			accessible := s != nil && s.UUID == uuidSnap && strings.HasPrefix(s.Name, "_deleted_r_00000_"+uuidA)
			if !accessible || b.sweep() > 0 {
				t.Fatalf("unexpected snapshot %+v", s)
			}
			// The new volume gets its own snapshot, so its deletion is deferred too.
			newer := provider.Volume{Name: "r_00000@s2", UUID: "88888888-2222-4333-8444-555555555555"}
			b.snapshot(next, newer)
			b.remove(next, allSteps)
			for i, s := range []provider.Volume{snap, newer} {
				steps, err := zfs.New().PlanSnapshotDelete(b.pool, s, findDevice(b.scan(), "fat", s.Name))
				b.execute(allSteps, steps, err)
				if got := b.sweep(); got != 1 {
					t.Errorf("after snapshot %d: %d volumes removed", i, got)
				}
			}
			if left := b.scan().Devices["fat"]; len(left) > 0 {
				t.Errorf("left behind: %+v", left)
			}
		})
	}
}

// TestDeferredDeletionTwice checks that the deletion of the same volume can be deferred again after the first
// deletion was canceled and an empty volume was created in its place.
func TestDeferredDeletionTwice(t *testing.T) {
	b := newFixture(t)
	v := vol("r_00000", uuidA, 8192)
	for range 2 {
		b.create(v)
		b.z.Snapshot("tank/r_00000", "s")
		b.remove(v, allSteps)
	}
	if got := len(b.scan().Devices["fat"]); got != 4 {
		t.Errorf("%d volumes and snapshots: %+v", got, b.scan().Devices["fat"])
	}
}

// TestCanceledDeletionIsNotSwept checks that a volume is never removed just because a canceled deletion has
// left the holdfast:deleted property on it.
func TestCanceledDeletionIsNotSwept(t *testing.T) {
	b := newFixture(t)
	v := vol("r_00000", uuidA, 8192)
	snap := provider.Volume{Name: "r_00000@s1", UUID: uuidSnap}
	b.create(v)
	b.snapshot(v, snap)
	b.remove(v, 2)
	steps, err := zfs.New().PlanSnapshotDelete(b.pool, snap, findDevice(b.scan(), "fat", snap.Name))
	b.execute(allSteps, steps, err)
	if d := findDevice(b.scan(), "fat", "r_00000"); b.sweep() > 0 || d == nil || d.UUID != uuidA {
		t.Errorf("unexpected volume %+v", d)
	}
}

// TestSweepRemovesOnlyDeferredDeletions checks that a sweep requires the property, the name and the UUID, and
// that the volume has no dependents. A pool with an error is left alone.
func TestSweepRemovesOnlyDeferredDeletions(t *testing.T) {
	obs := scan(t, recordedHost(t), thickPool(), thinPool())
	var b strings.Builder
	for _, steps := range zfs.New().PlanSweep([]provider.Pool{thickPool(), thinPool()}, obs) {
		b.WriteString(plantest.FormatPlan(steps, nil))
	}
	plantest.CheckGolden(t, "sweep", b.String())
	failed := obs.Pools["fat"]
	failed.Err = context.DeadlineExceeded
	obs.Pools["fat"] = failed
	if got := zfs.New().PlanSweep([]provider.Pool{thickPool()}, obs); len(got) > 0 {
		t.Errorf("a pool with an error is swept: %v", got)
	}
}

// TestSweepKeepsVolumeWithNewSnapshot checks that a snapshot taken after the scan prevents the removal.
func TestSweepKeepsVolumeWithNewSnapshot(t *testing.T) {
	b := newFixture(t)
	v := vol("r_00000", uuidA, 8192)
	b.create(v)
	b.z.Snapshot("tank/r_00000", "s")
	b.remove(v, allSteps)
	renamed := "tank/_deleted_r_00000_" + uuidA
	if _, err := hostio.RunChecked(context.Background(), b.m,
		hostio.Command("zfs", "destroy", renamed+"@s")); err != nil {
		t.Fatal(err)
	}
	plan := zfs.New().PlanSweep([]provider.Pool{b.pool}, b.scan())
	if len(plan) != 1 {
		t.Fatalf("planned %v", plan)
	}
	b.z.Snapshot(renamed, "late")
	for _, s := range plan[0] {
		if err := provider.Execute(context.Background(), b.m, s); err == nil && s.Destructive {
			t.Error("the volume was removed although it has a snapshot")
		}
	}
	if d := findDevice(b.scan(), "fat", strings.TrimPrefix(renamed, "tank/")); d == nil {
		t.Error("the volume no longer exists")
	}
}

// allSteps is a step limit that exceeds the length of every plan.
const allSteps = 9
