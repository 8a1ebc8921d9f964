package providertest

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// restoreBench is a bench with a snapshot, and the volume that is to be made from it.
type restoreBench struct {
	*snapBench
	copy provider.Volume
}

func (h SnapshotHarness) restoring(t *testing.T) *restoreBench {
	t.Helper()
	b := &restoreBench{h.bench(t), vol("copy_00000", smallKiB)}
	b.copy.UUID, b.copy.MayCreate = snapUUID(3), true
	if err := b.reach(false); err != nil {
		t.Fatal(err)
	}
	b.write("later")
	return b
}

func (b *restoreBench) planCopy() ([]provider.Step, error) {
	state, devices, err := b.scan()
	if err != nil {
		return nil, err
	}
	at := func(name string) *provider.Observed {
		if d, found := devices[name]; found {
			return &d
		}
		return nil
	}
	steps, err := b.taker.PlanRestore(b.pool, state, b.copy, at(b.copy.Name), b.snap, at(b.snap.Name))
	if err != nil || len(steps) > 0 {
		return steps, err
	}
	return b.h.Provider.Plan(b.pool, state, b.copy, at(b.copy.Name))
}

// restore plans and carries out until nothing is left to do.
func (b *restoreBench) restore() error {
	for range maxRounds {
		steps, err := b.planCopy()
		if err != nil || len(steps) == 0 {
			return err
		}
		for _, s := range steps {
			if s.Destructive {
				b.t.Errorf("restoring is destructive: %s", s)
			}
			if err := provider.Execute(context.Background(), b.host, s); err != nil {
				return err
			}
		}
	}
	return errNoFixpoint
}

func (b *restoreBench) holds(name, want string) {
	b.t.Helper()
	d := b.find(name)
	if d == nil || d.Path == "" {
		b.t.Fatalf("%s cannot be used: %+v", name, d)
	}
	if got := b.m.Mark(d.Path, simhost.MarkData); got != want {
		b.t.Errorf("%s holds %q, want %q", name, got, want)
	}
}

// restoredVolume: a copy has the data of the snapshot, and goes its own way from then on, also
// when the snapshot is deleted and another one takes its name.
func (h SnapshotHarness) restoredVolume(t *testing.T) {
	b := h.restoring(t)
	if err := b.restore(); err != nil {
		t.Fatal(err)
	}
	b.holds(b.copy.Name, "at snapshot")
	b.holds(b.source.Name, "later")
	b.m.ForgetCommands()
	if err := b.restore(); err != nil || len(b.m.Changes()) > 0 {
		t.Errorf("restoring it again: %v, %v", err, b.m.Changes())
	}
	if err := b.reach(true); err != nil {
		t.Fatalf("deleting the snapshot of a copy: %v", err)
	}
	b.snap.UUID = snapUUID(4)
	if err := b.reach(false); err != nil {
		t.Fatalf("another snapshot of that name: %v", err)
	}
	b.wantData("later")
	b.holds(b.copy.Name, "at snapshot")
}

// interruptedRestore stops the making of a copy after each of its changes.
func (h SnapshotHarness) interruptedRestore(t *testing.T, f simhost.Fault) {
	for k := range maxSteps {
		b := h.restoring(t)
		b.m.SetFaults(simhost.AfterChange(k, f))
		before := b.restore()
		b.restart()
		if err := b.restore(); err != nil {
			t.Fatalf("after a fault at change %d: %v", k, err)
		}
		b.holds(b.copy.Name, "at snapshot")
		if before == nil {
			return
		}
	}
}

// strangeRestore: what is not the wanted snapshot is not restored, and what is in the place of
// the copy stays.
func (h SnapshotHarness) strangeRestore(t *testing.T) {
	b := h.restoring(t)
	good := b.snap
	b.snap.UUID = snapUUID(9)
	steps, err := b.planCopy()
	if len(steps) > 0 {
		t.Errorf("another snapshot of that name is restored: %v", steps)
	}
	wantFault(t, err)
	b.snap = good
	taken := b.copy
	taken.UUID = snapUUID(8)
	b.must(taken, false)
	steps, err = b.planCopy()
	if len(steps) > 0 {
		t.Errorf("another volume is overwritten: %v", steps)
	}
	wantFault(t, err)
	b = h.restoring(t)
	if err := b.reach(true); err != nil {
		t.Fatal(err)
	}
	steps, err = b.planCopy()
	if len(steps) > 0 {
		t.Errorf("a snapshot that is gone is restored: %v", steps)
	}
	wantFault(t, err)
}
