package providertest

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// shipped copies a snapshot byte by byte into another one, as a backup and its restore do. One
// that was cut off in the middle is begun again, and nothing of somebody else's is written over.
func (h SnapshotHarness) shipped(t *testing.T) {
	b := h.bench(t)
	if err := b.reach(false); err != nil {
		t.Fatal(err)
	}
	b.write("later")
	ships := h.Provider.(provider.Shipper)
	text := make([]byte, 64<<10)
	way, err := ships.PlanRead(b.pool, b.snap, b.find(b.snap.Name))
	if err != nil {
		t.Fatal(err)
	}
	b.access(way, false, text, true)

	target := provider.Volume{UUID: snapUUID(7), Name: ships.SnapshotName("other_00000", "s1"), SizeKiB: smallKiB}
	for _, complete := range []bool{false, true} {
		way, err := ships.PlanReceive(b.pool, b.state(), target, b.find(target.Name))
		if err != nil {
			t.Fatal(err)
		}
		b.access(way, true, text, complete)
	}
	if got := h.Data(b.m, b.pool, target.Name); got != "at snapshot" {
		t.Errorf("the copy holds %q", got)
	}
	stranger := target
	stranger.UUID = snapUUID(8)
	if _, err := ships.PlanReceive(b.pool, b.state(), stranger, b.find(target.Name)); err == nil {
		t.Error("another snapshot would be written over")
	}
	if _, err := ships.PlanRead(b.pool, stranger, b.find(target.Name)); err == nil {
		t.Error("another snapshot would be read")
	}
	if _, err := ships.PlanRead(b.pool, stranger, nil); err == nil {
		t.Error("a snapshot that is not there would be read")
	}
}

func (b *snapBench) state() provider.PoolState {
	b.t.Helper()
	state, _, err := b.scan()
	if err != nil {
		b.t.Fatal(err)
	}
	return state
}

// access reads or writes the beginning of a snapshot; one that is not complete is left in the
// middle.
func (b *snapBench) access(way provider.Access, write bool, text []byte, complete bool) {
	b.t.Helper()
	do := func(steps []provider.Step) {
		for _, s := range steps {
			if s.Destructive {
				b.t.Errorf("access is destructive: %s", s)
			}
			if err := provider.Execute(context.Background(), b.host, s); err != nil {
				b.t.Fatal(err)
			}
		}
	}
	do(way.Open)
	d, err := b.m.OpenDisk(context.Background(), way.Path, write)
	if err != nil {
		b.t.Fatal(err)
	}
	if write {
		_, err = d.WriteAt(text, 0)
	} else {
		_, err = d.ReadAt(text, 0)
	}
	if err == nil {
		err = d.Sync()
	}
	if err != nil {
		b.t.Fatal(err)
	}
	if complete {
		do(way.Close)
	}
}
