package providertest

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// newLinstorFixture returns a pool with one volume that LINSTOR created and that holds data.
func newLinstorFixture(t *testing.T, h Harness) *fixture {
	t.Helper()
	b := newFixture(t, h)
	for _, c := range h.LinstorCreateCommands(b.pool, "r_00000", smallKiB) {
		if _, err := hostio.RunChecked(t.Context(), b.m, c); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.m.WriteContent(b.find("r_00000").Path, simhost.KeyUserData, "precious"); err != nil {
		t.Fatal(err)
	}
	b.m.ForgetCommands()
	return b
}

// A volume that LINSTOR created is tagged only under the grant, with a single step that changes nothing else.
func testTakeOver(t *testing.T, h Harness) {
	b := newLinstorFixture(t, h)
	want := vol("r_00000", smallKiB)
	before := b.find("r_00000")
	if steps, err := b.planOne(want, false); err == nil {
		t.Fatalf("without the grant: %v", steps)
	}
	want.TakeOver = true
	if steps, err := b.planOne(want, false); err != nil || len(steps) != 1 || steps[0].Effect != provider.EffectModify {
		t.Fatalf("steps = %v, %v", steps, err)
	}
	b.mustConverge(want, false)
	after := b.wantReady(want)
	if after.Path != before.Path || after.SizeKiB != before.SizeKiB ||
		b.m.ReadContent(after.Path, simhost.KeyUserData) != "precious" {
		t.Errorf("the volume changed from %+v to %+v", before, after)
	}
	if c := b.m.Changes(); len(c) > 1 {
		t.Errorf("more than the ownership tag was changed: %v", c)
	}
	// From now on it behaves like any other volume.
	want.TakeOver = false
	b.mustConverge(want, false)
	b.mustConverge(want, true)
}

// The grant applies to intact, untagged devices. It does not cover a device that another volume owns or that
// is too small.
func testTakeOverForeign(t *testing.T, h Harness) {
	b := newLinstorFixture(t, h)
	large, owned, other := vol("r_00000", largeKiB+h.UnitKiB), vol("r_00000", smallKiB), vol("r_00000", smallKiB)
	large.TakeOver, owned.TakeOver, other.TakeOver = true, true, true
	other.UUID = "99999999-2222-4333-8444-555555555555"
	steps, err := b.planOne(large, false)
	if len(steps) != 0 {
		t.Errorf("got steps for a device that is too small: %v", steps)
	}
	wantAPIError(t, err)
	staleSteps, err := b.planOne(other, false)
	if err != nil {
		t.Fatal(err)
	}
	b.mustConverge(owned, false)
	if steps, err = b.planOne(other, false); len(steps) != 0 {
		t.Errorf("got steps for a device that another volume owns: %v", steps)
	}
	wantAPIError(t, err)
	if h.TakeOverRechecksTag {
		for _, s := range staleSteps {
			_ = provider.Execute(t.Context(), b.m, s) // The tool may or may not report an error.
		}
		b.wantReady(owned)
	}
}
