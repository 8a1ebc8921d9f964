package providertest

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// restoreFixture is a fixture with a snapshot and the volume to restore from it.
type restoreFixture struct {
	*snapshotFixture
	target provider.Volume
}

func (h SnapshotHarness) newRestoreFixture(t *testing.T) *restoreFixture {
	t.Helper()
	b := &restoreFixture{h.newSnapshotFixture(t), vol("copy_00000", smallKiB)}
	b.target.UUID, b.target.MayCreate = snapUUID(3), true
	if err := b.convergeSnapshot(false); err != nil {
		t.Fatal(err)
	}
	b.write("later")
	return b
}

func (b *restoreFixture) planRestore() ([]provider.Step, error) {
	state, devices, err := b.scan()
	if err != nil {
		return nil, err
	}
	device := func(name string) *provider.ObservedDevice {
		if d, found := devices[name]; found {
			return &d
		}
		return nil
	}
	steps, err := b.snapshotter.PlanRestore(b.pool, state, b.target, device(b.target.Name), b.snap, device(b.snap.Name))
	if err != nil || len(steps) > 0 {
		return steps, err
	}
	return b.h.Provider.Plan(b.pool, state, b.target, device(b.target.Name))
}

// restore plans and executes steps until there is nothing left to do.
func (b *restoreFixture) restore() error {
	for range maxRounds {
		steps, err := b.planRestore()
		if err != nil || len(steps) == 0 {
			return err
		}
		for _, s := range steps {
			if s.Destructive {
				b.t.Errorf("a restore step is destructive: %s", s)
			}
			if err := provider.Execute(context.Background(), b.host, s); err != nil {
				return err
			}
		}
	}
	return errNoConvergence
}

func (b *restoreFixture) checkData(name, want string) {
	b.t.Helper()
	d := b.find(name)
	if d == nil || d.Path == "" {
		b.t.Fatalf("%s is not usable: %+v", name, d)
	}
	if got := b.m.ReadContent(d.Path, simhost.KeyUserData); got != want {
		b.t.Errorf("%s holds %q, want %q", name, got, want)
	}
}

// testRestore checks that a restored volume has the data of the snapshot and is independent of it, even if
// the snapshot is deleted and its name is reused.
func (h SnapshotHarness) testRestore(t *testing.T) {
	b := h.newRestoreFixture(t)
	if err := b.restore(); err != nil {
		t.Fatal(err)
	}
	b.checkData(b.target.Name, "at snapshot")
	b.checkData(b.source.Name, "later")
	b.m.ForgetCommands()
	if err := b.restore(); err != nil || len(b.m.Changes()) > 0 {
		t.Errorf("restoring it again: %v, %v", err, b.m.Changes())
	}
	if err := b.convergeSnapshot(true); err != nil {
		t.Fatalf("deleting the source snapshot: %v", err)
	}
	b.snap.UUID = snapUUID(4)
	if err := b.convergeSnapshot(false); err != nil {
		t.Fatalf("reusing the snapshot name: %v", err)
	}
	b.wantData("later")
	b.checkData(b.target.Name, "at snapshot")
}

// testInterruptedRestore injects a fault after each change of a restore.
func (h SnapshotHarness) testInterruptedRestore(t *testing.T, f simhost.Fault) {
	for k := range maxChanges {
		b := h.newRestoreFixture(t)
		b.m.SetFaults(simhost.AfterChange(k, f))
		firstErr := b.restore()
		b.restart()
		if err := b.restore(); err != nil {
			t.Fatalf("after a fault at change %d: %v", k, err)
		}
		b.checkData(b.target.Name, "at snapshot")
		if firstErr == nil {
			return
		}
	}
}

// testRestoreRejectsMismatches checks that an unexpected or missing snapshot is not restored, and that an
// existing volume with the target's name is preserved.
func (h SnapshotHarness) testRestoreRejectsMismatches(t *testing.T) {
	b := h.newRestoreFixture(t)
	good := b.snap
	b.snap.UUID = snapUUID(9)
	steps, err := b.planRestore()
	if len(steps) > 0 {
		t.Errorf("a different snapshot of the same name would be restored: %v", steps)
	}
	wantAPIError(t, err)
	b.snap = good
	taken := b.target
	taken.UUID = snapUUID(8)
	b.mustConverge(taken, false)
	steps, err = b.planRestore()
	if len(steps) > 0 {
		t.Errorf("a different volume would be overwritten: %v", steps)
	}
	wantAPIError(t, err)
	b = h.newRestoreFixture(t)
	if err := b.convergeSnapshot(true); err != nil {
		t.Fatal(err)
	}
	steps, err = b.planRestore()
	if len(steps) > 0 {
		t.Errorf("a deleted snapshot would be restored: %v", steps)
	}
	wantAPIError(t, err)
}
