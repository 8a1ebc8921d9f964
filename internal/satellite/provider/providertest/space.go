package providertest

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func testTooLarge(t *testing.T, h Harness) {
	if h.FillPool == nil {
		t.Skip("a thin pool accepts volumes of any size")
	}
	b := newFixture(t, h)
	b.m.ForgetCommands()
	f := wantAPIError(t, b.converge(vol("r_00000", 2*PoolKiB), false))
	if f.Code != v1.FailNotEnoughFreeSpace {
		t.Errorf("code = %#x, want FailNotEnoughFreeSpace", uint64(f.Code))
	}
	if c := b.m.Changes(); len(c) != 0 {
		t.Errorf("creation started for a volume that does not fit: %v", c)
	}
	grown := vol("r_00001", smallKiB)
	b.mustConverge(grown, false)
	f = wantAPIError(t, b.converge(vol("r_00001", 2*PoolKiB), false))
	if f.Code != v1.FailNotEnoughFreeSpace {
		t.Errorf("code = %#x, want FailNotEnoughFreeSpace", uint64(f.Code))
	}
	b.wantReady(grown)
}

// testFullDuringCreation makes the pool fill up after each change of a creation. The volume must end up
// either complete or completely removed.
func testFullDuringCreation(t *testing.T, h Harness) {
	if h.FillPool == nil {
		t.Skip("the provider cannot detect that a thin pool is full")
	}
	want := vol("r_00000", smallKiB)
	for k := 0; ; k++ {
		b := newFixture(t, h)
		injected, changes := false, 0
		b.m.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.After && p.Modified {
				changes++
			}
			needsSpace := p.Op == simhost.OpWrite || p.Op == simhost.OpRun
			if !p.After && changes >= k && needsSpace {
				injected = true
				return simhost.Fault{Kind: simhost.DiskFull}
			}
			return simhost.Fault{}
		}))
		err := b.converge(want, false)
		if err == nil {
			if k == 0 && injected {
				// According to the simulation, none of this provider's steps needs space.
				t.Fatal("a full pool does not stop the creation")
			}
			return
		}
		b.restart()
		h.FillPool(b.m, b.pool)
		if err := b.converge(want, false); err == nil {
			b.wantReady(want)
			continue
		} else {
			wantAPIError(t, err)
		}
		if d := b.find(want.Name); d != nil {
			t.Errorf("full after %d changes: a partially created volume remains: %+v", k, d)
		}
	}
}
