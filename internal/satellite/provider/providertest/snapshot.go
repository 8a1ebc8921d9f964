package providertest

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// SnapshotHarness adapts the snapshot tests to a kind of pool that supports snapshots.
type SnapshotHarness struct {
	Harness
	// ReadData returns the user data of the snapshot with the given on-disk name, or "" if it does not exist.
	ReadData func(m *simhost.Machine, pool provider.Pool, name string) string
	// CreateForeign creates an object that Holdfast does not own under the on-disk name of a snapshot. If
	// possible, the simulated host records any change to the object.
	CreateForeign func(m *simhost.Machine, pool provider.Pool, name string) error
}

// RunSnapshots runs the conformance tests for provider.Snapshotter.
func RunSnapshots(t *testing.T, h SnapshotHarness) {
	t.Helper()
	t.Run("take and remove", h.testTakeAndRemove)
	t.Run("foreign", h.testForeignSnapshot)
	t.Run("wrong source volume", h.testWrongSource)
	for name, f := range map[string]simhost.Fault{
		"killed":     {Kind: simhost.Crash},
		"lost reply": {Kind: simhost.UnknownOutcome},
		"power loss": {Kind: simhost.PowerLoss, LostChanges: -1},
	} {
		t.Run(name, func(t *testing.T) { h.testInterrupted(t, f) })
		t.Run("restore "+name, func(t *testing.T) { h.testInterruptedRestore(t, f) })
	}
	t.Run("full", h.testFullPool)
	t.Run("restore", h.testRestore)
	t.Run("restore with mismatches", h.testRestoreRejectsMismatches)
	if _, canShip := h.Provider.(provider.Shipper); canShip {
		t.Run("ship", h.testShip)
	}
}

func snapUUID(n int) string { return fmt.Sprintf("77777777-2222-4333-8444-%012d", n) }

// snapshotFixture is a fixture with a volume that holds data.
type snapshotFixture struct {
	*fixture
	h           SnapshotHarness
	snapshotter provider.Snapshotter
	source      provider.Volume
	snap        provider.Volume
}

func (h SnapshotHarness) newSnapshotFixture(t *testing.T) *snapshotFixture {
	t.Helper()
	snapshotter, ok := h.Provider.(provider.Snapshotter)
	if !ok {
		t.Fatalf("%s: the provider does not support snapshots", h.Kind)
	}
	b := &snapshotFixture{
		fixture:     newFixture(t, h.Harness),
		h:           h,
		snapshotter: snapshotter,
		source:      vol("r_00000", smallKiB),
	}
	b.snap = provider.Volume{UUID: snapUUID(1), Name: snapshotter.SnapshotName(b.source.Name, "s1"), SizeKiB: 1}
	b.mustConverge(b.source, false)
	b.write("at snapshot")
	return b
}

func (b *snapshotFixture) write(data string) {
	b.t.Helper()
	b.mustConverge(b.source, false)
	if err := b.m.WriteContent(b.wantReady(b.source).Path, simhost.KeyUserData, data); err != nil {
		b.t.Fatal(err)
	}
}

func (b *snapshotFixture) plan(remove bool) ([]provider.Step, error) {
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
	if remove {
		return b.snapshotter.PlanSnapshotDelete(b.pool, b.snap, device(b.snap.Name))
	}
	return b.snapshotter.PlanSnapshot(b.pool, state, b.source, device(b.source.Name), b.snap, device(b.snap.Name))
}

// convergeSnapshot plans and executes steps until the snapshot has been created or removed.
func (b *snapshotFixture) convergeSnapshot(remove bool) error {
	for range maxRounds {
		steps, err := b.plan(remove)
		if err != nil || len(steps) == 0 {
			return err
		}
		for _, s := range steps {
			if err := provider.Execute(context.Background(), b.host, s); err != nil {
				return err
			}
		}
	}
	return errNoConvergence
}

func (b *snapshotFixture) wantData(want string) {
	b.t.Helper()
	if got := b.h.ReadData(b.m, b.pool, b.snap.Name); got != want {
		b.t.Errorf("the snapshot holds %q, want %q", got, want)
	}
}

func (h SnapshotHarness) testTakeAndRemove(t *testing.T) {
	b := h.newSnapshotFixture(t)
	steps, err := b.plan(false)
	if err != nil || len(steps) == 0 {
		t.Fatalf("plan = %v, %v", steps, err)
	}
	for _, s := range steps {
		if s.Destructive {
			t.Errorf("a snapshot step is destructive: %s", s)
		}
	}
	if err := b.convergeSnapshot(false); err != nil {
		t.Fatal(err)
	}
	if d := b.find(b.snap.Name); d == nil || d.UUID != b.snap.UUID {
		t.Fatalf("the scan reports the snapshot as %+v", d)
	}
	b.write("later")
	b.wantData("at snapshot")
	b.m.ForgetCommands()
	if err := b.convergeSnapshot(false); err != nil || len(b.m.Changes()) > 0 {
		t.Errorf("taking it again: %v, %v", err, b.m.Changes())
	}
	destructive := false
	steps, err = b.plan(true)
	for _, s := range steps {
		destructive = destructive || s.Destructive
	}
	if err != nil || !destructive {
		t.Errorf("removing the snapshot is not marked as destructive: %v, %v", steps, err)
	}
	if err := b.convergeSnapshot(true); err != nil {
		t.Fatal(err)
	}
	b.wantData("")
	if b.find(b.snap.Name) != nil || b.m.ReadContent(b.wantReady(b.source).Path, simhost.KeyUserData) != "later" {
		t.Error("the snapshot still exists, or the volume was removed with it")
	}
	if err := b.convergeSnapshot(true); err != nil {
		t.Errorf("removing the snapshot again: %v", err)
	}
}

func (h SnapshotHarness) testForeignSnapshot(t *testing.T) {
	b := h.newSnapshotFixture(t)
	if err := h.CreateForeign(b.m, b.pool, b.snap.Name); err != nil {
		t.Fatal(err)
	}
	for _, remove := range []bool{false, true} {
		steps, err := b.plan(remove)
		if len(steps) > 0 {
			t.Errorf("remove %v: got steps for a foreign object: %v", remove, steps)
		}
		wantAPIError(t, err)
	}
	b.wantUndisturbed()
	// A Holdfast snapshot with a different UUID is a different snapshot.
	second := h.newSnapshotFixture(t)
	if err := second.convergeSnapshot(false); err != nil {
		t.Fatal(err)
	}
	second.snap.UUID = snapUUID(2)
	for _, remove := range []bool{false, true} {
		steps, err := second.plan(remove)
		if len(steps) > 0 {
			t.Errorf("remove %v: got steps for a different snapshot: %v", remove, steps)
		}
		wantAPIError(t, err)
	}
	second.wantData("at snapshot")
}

func (h SnapshotHarness) testWrongSource(t *testing.T) {
	b := h.newSnapshotFixture(t)
	good := b.source
	b.source.UUID = snapUUID(9)
	steps, err := b.plan(false)
	if len(steps) > 0 {
		t.Errorf("got steps for a snapshot of a foreign volume: %v", steps)
	}
	wantAPIError(t, err)
	b.source = good
	b.mustConverge(good, true)
	steps, err = b.plan(false)
	if len(steps) > 0 {
		t.Errorf("got steps for a snapshot of a missing volume: %v", steps)
	}
	wantAPIError(t, err)
}

// testInterrupted injects a fault after each change of taking and of removing a snapshot.
func (h SnapshotHarness) testInterrupted(t *testing.T, f simhost.Fault) {
	for _, remove := range []bool{false, true} {
		for k := range maxChanges {
			b := h.newSnapshotFixture(t)
			if remove {
				if err := b.convergeSnapshot(false); err != nil {
					t.Fatal(err)
				}
			}
			b.m.SetFaults(simhost.AfterChange(k, f))
			firstErr := b.convergeSnapshot(remove)
			b.restart()
			if err := b.convergeSnapshot(remove); err != nil {
				t.Fatalf("remove %v, after a fault at change %d: %v", remove, k, err)
			}
			want := "at snapshot"
			if remove {
				want = ""
			}
			b.wantData(want)
			if firstErr == nil {
				break
			}
		}
	}
}

func (h SnapshotHarness) testFullPool(t *testing.T) {
	b := h.newSnapshotFixture(t)
	b.m.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		if p.After {
			return simhost.Fault{}
		}
		return simhost.Fault{Kind: simhost.DiskFull}
	}))
	if err := b.convergeSnapshot(false); err == nil {
		t.Error("a snapshot was taken in a full pool")
	}
	b.restart()
	if err := b.convergeSnapshot(false); err != nil {
		t.Fatalf("after space became available: %v", err)
	}
	b.wantData("at snapshot")
}
