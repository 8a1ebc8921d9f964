package providertest

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func testOtherUUID(t *testing.T, h Harness) {
	b := newFixture(t, h)
	owned := vol("r_00000", smallKiB)
	b.mustConverge(owned, false)
	path := b.wantReady(owned).Path
	if err := b.m.WriteContent(path, simhost.KeyUserData, "precious"); err != nil {
		t.Fatal(err)
	}
	other := vol("r_00000", largeKiB)
	other.UUID = "99999999-2222-4333-8444-555555555555"
	b.m.ForgetCommands()
	for _, remove := range []bool{false, true} {
		steps, err := b.planOne(other, remove)
		if len(steps) != 0 {
			t.Errorf("remove %v: got steps for a volume with a different UUID: %v", remove, steps)
		}
		wantAPIError(t, err)
	}
	if c := b.m.Changes(); len(c) != 0 {
		t.Errorf("a volume with a different UUID was changed: %v", c)
	}
	if b.m.ReadContent(b.wantReady(owned).Path, simhost.KeyUserData) != "precious" {
		t.Error("the data of a volume with a different UUID was lost")
	}
}

func testForeign(t *testing.T, h Harness) {
	if len(h.ForeignObjects) == 0 {
		t.Fatal("the harness defines no foreign objects")
	}
	for name, createForeign := range h.ForeignObjects {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, h)
			if err := createForeign(b.m, b.pool, "r_00000"); err != nil {
				t.Fatal(err)
			}
			for _, want := range []int64{smallKiB, largeKiB} {
				for _, remove := range []bool{false, true, true} {
					steps, err := b.planOne(vol("r_00000", want), remove)
					if len(steps) != 0 {
						t.Errorf("remove %v: got steps for a foreign object: %v", remove, steps)
					}
					wantAPIError(t, err)
				}
			}
			// Other volumes in the pool are not affected.
			b.mustConverge(vol("r_00001", smallKiB), false)
			b.wantReady(vol("r_00001", smallKiB))
			b.mustConverge(vol("r_00001", smallKiB), true)
			b.wantUndisturbed()
		})
	}
}

// testForeignRace creates a foreign object with the volume's name between planning and execution.
func testForeignRace(t *testing.T, h Harness) {
	for name, createForeign := range h.ForeignObjects {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, h)
			steps, err := b.planOne(vol("r_00000", smallKiB), false)
			if err != nil {
				t.Fatal(err)
			}
			if err := createForeign(b.m, b.pool, "r_00000"); err != nil {
				t.Fatal(err)
			}
			before, err := b.planOne(vol("r_00000", smallKiB), false)
			if err == nil {
				t.Fatalf("the name is taken, but got the plan %v", before)
			}
			for _, s := range steps {
				if err = provider.Execute(context.Background(), b.host, s); err != nil {
					break
				}
			}
			b.wantUndisturbed()
		})
	}
}

func testMissingPool(t *testing.T, h Harness) {
	b := newFixture(t, h)
	good := b.pool
	b.pool = h.WithMissingBacking(b.pool)
	state, _, err := b.scan()
	if err != nil {
		t.Fatalf("one missing pool fails the entire scan: %v", err)
	}
	wantAPIError(t, state.Err)
	steps, err := h.Provider.Plan(b.pool, state, vol("r_00000", smallKiB), nil)
	if err == nil || len(steps) != 0 {
		t.Errorf("Plan in a missing pool = %v, %v", steps, err)
	}
	b.pool = good
	b.mustConverge(vol("r_00000", smallKiB), false)
}
