package providertest

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// testShip copies a snapshot byte by byte into another snapshot, as a backup and restore does. It checks that
// an interrupted transfer is restarted and that a foreign snapshot is never overwritten.
func (h SnapshotHarness) testShip(t *testing.T) {
	b := h.newSnapshotFixture(t)
	if err := b.convergeSnapshot(false); err != nil {
		t.Fatal(err)
	}
	b.write("later")
	shipper := h.Provider.(provider.Shipper)
	data := make([]byte, 64<<10)
	access, err := shipper.PlanRead(b.pool, b.snap, b.find(b.snap.Name))
	if err != nil {
		t.Fatal(err)
	}
	b.transfer(access, false, data, true)

	target := provider.Volume{UUID: snapUUID(7), Name: shipper.SnapshotName("other_00000", "s1"), SizeKiB: smallKiB}
	for _, complete := range []bool{false, true} {
		access, err := shipper.PlanReceive(b.pool, b.state(), target, b.find(target.Name))
		if err != nil {
			t.Fatal(err)
		}
		b.transfer(access, true, data, complete)
	}
	if got := h.ReadData(b.m, b.pool, target.Name); got != "at snapshot" {
		t.Errorf("the copy holds %q", got)
	}
	foreign := target
	foreign.UUID = snapUUID(8)
	if _, err := shipper.PlanReceive(b.pool, b.state(), foreign, b.find(target.Name)); err == nil {
		t.Error("a different snapshot would be overwritten")
	}
	if _, err := shipper.PlanRead(b.pool, foreign, b.find(target.Name)); err == nil {
		t.Error("a different snapshot would be read")
	}
	if _, err := shipper.PlanRead(b.pool, foreign, nil); err == nil {
		t.Error("a missing snapshot would be read")
	}
}

func (b *snapshotFixture) state() provider.PoolState {
	b.t.Helper()
	state, _, err := b.scan()
	if err != nil {
		b.t.Fatal(err)
	}
	return state
}

// transfer reads or writes the start of a snapshot. Unless complete is set, it skips the Close steps, as an
// interrupted transfer would.
func (b *snapshotFixture) transfer(access provider.Access, write bool, data []byte, complete bool) {
	b.t.Helper()
	execute := func(steps []provider.Step) {
		for _, s := range steps {
			if s.Destructive {
				b.t.Errorf("an access step is destructive: %s", s)
			}
			if err := provider.Execute(context.Background(), b.host, s); err != nil {
				b.t.Fatal(err)
			}
		}
	}
	execute(access.Open)
	d, err := b.m.OpenDisk(context.Background(), access.Path, write)
	if err != nil {
		b.t.Fatal(err)
	}
	if write {
		_, err = d.WriteAt(data, 0)
	} else {
		_, err = d.ReadAt(data, 0)
	}
	if err == nil {
		err = d.Sync()
	}
	if err != nil {
		b.t.Fatal(err)
	}
	if complete {
		execute(access.Close)
	}
}
