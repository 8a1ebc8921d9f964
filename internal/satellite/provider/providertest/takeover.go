package providertest

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// linstorMade is a pool with one volume as LINSTOR leaves it, with data on it.
func linstorMade(t *testing.T, h Harness) *bench {
	t.Helper()
	b := newBench(t, h)
	for _, c := range h.Linstor(b.pool, "r_00000", smallKiB) {
		if _, err := hostio.Must(t.Context(), b.m, c); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.m.SetMark(b.find("r_00000").Path, simhost.MarkData, "precious"); err != nil {
		t.Fatal(err)
	}
	b.m.ForgetCommands()
	return b
}

// Only with the grant does a volume of LINSTOR's get its mark, by one step, and nothing else
// happens to it.
func testTakeOver(t *testing.T, h Harness) {
	b := linstorMade(t, h)
	want := vol("r_00000", smallKiB)
	before := b.find("r_00000")
	if steps, err := b.planOne(want, false); err == nil {
		t.Fatalf("without the grant: %v", steps)
	}
	want.TakeOver = true
	if steps, err := b.planOne(want, false); err != nil || len(steps) != 1 || steps[0].Effect != provider.EffectModify {
		t.Fatalf("steps = %v, %v", steps, err)
	}
	b.must(want, false)
	after := b.wantReady(want)
	if after.Path != before.Path || after.SizeKiB != before.SizeKiB || b.m.Mark(after.Path, simhost.MarkData) != "precious" {
		t.Errorf("it was %+v, and is %+v", before, after)
	}
	if c := b.m.Changes(); len(c) > 1 {
		t.Errorf("more than the mark was changed: %v", c)
	}
	// From now on it is like any other.
	want.TakeOver = false
	b.must(want, false)
	b.must(want, true)
}

// The grant is for whole devices without a mark; it does not cover what another volume owns,
// nor one that is too small.
func testTakeOverForeign(t *testing.T, h Harness) {
	b := linstorMade(t, h)
	large, mine, other := vol("r_00000", largeKiB+h.UnitKiB), vol("r_00000", smallKiB), vol("r_00000", smallKiB)
	large.TakeOver, mine.TakeOver, other.TakeOver = true, true, true
	other.UUID = "99999999-2222-4333-8444-555555555555"
	steps, err := b.planOne(large, false)
	if len(steps) != 0 {
		t.Errorf("one that is too small: %v", steps)
	}
	wantFault(t, err)
	late, err := b.planOne(other, false)
	if err != nil {
		t.Fatal(err)
	}
	b.must(mine, false)
	if steps, err = b.planOne(other, false); len(steps) != 0 {
		t.Errorf("another's volume: %v", steps)
	}
	wantFault(t, err)
	if h.GuardsTakeOver {
		for _, s := range late {
			_ = provider.Execute(t.Context(), b.m, s) // whether it says so is the tool's business
		}
		b.wantReady(mine)
	}
}
