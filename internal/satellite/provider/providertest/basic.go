package providertest

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func testCreate(t *testing.T, h Harness) {
	b := newFixture(t, h)
	state, devices, err := b.scan()
	if err != nil || state.Err != nil {
		t.Fatalf("scan of an empty pool: %v, %v", err, state.Err)
	}
	if len(devices) != 0 {
		t.Errorf("an empty pool has devices %v", devices)
	}
	s := state.Space
	plausible := s.TotalKiB > 0 && s.FreeKiB > 0 && s.FreeKiB <= s.TotalKiB
	if !plausible || s.GranularityKiB <= 0 {
		t.Errorf("space = %+v", s)
	}
	want := vol("r_00000", smallKiB+1)
	b.mustConverge(want, false)
	b.wantReady(want)
}

func testIdempotent(t *testing.T, h Harness) {
	b := newFixture(t, h)
	want := vol("r_00000", smallKiB)
	b.mustConverge(want, false)
	b.m.ForgetCommands()
	b.mustConverge(want, false)
	if c := b.m.Changes(); len(c) != 0 {
		t.Errorf("unnecessary changes: %v", c)
	}
}

func testPlanIsPure(t *testing.T, h Harness) {
	b := newFixture(t, h)
	want := vol("r_00000", smallKiB)
	for range 2 { // First the volume is absent, then it is present.
		_, devices, err := b.scan()
		if err != nil {
			t.Fatal(err)
		}
		one, err1 := b.planOne(want, false)
		two, err2 := b.planOne(want, false)
		if diff := cmp.Diff(one, two); diff != "" || (err1 == nil) != (err2 == nil) {
			t.Errorf("two plans for the same input differ (%v, %v): %s", err1, err2, diff)
		}
		_, after, err := b.scan()
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(devices, after); diff != "" {
			t.Errorf("planning changed the node: %s", diff)
		}
		b.mustConverge(want, false)
	}
}

func testScan(t *testing.T, h Harness) {
	b := newFixture(t, h)
	count := func() int {
		b.m.ForgetCommands()
		if _, _, err := b.scan(); err != nil {
			t.Fatal(err)
		}
		if c := b.m.Changes(); len(c) != 0 {
			t.Errorf("a scan changed the node: %v", c)
		}
		return len(b.m.Commands())
	}
	b.mustConverge(vol("r_00000", smallKiB), false)
	one := count()
	for i := 1; i < 12; i++ {
		b.mustConverge(vol(fmt.Sprintf("r_%05d", i), smallKiB), false)
	}
	if many := count(); many != one {
		t.Errorf("a scan runs %d commands for one volume and %d for twelve", one, many)
	}
}

func testGrow(t *testing.T, h Harness) {
	b := newFixture(t, h)
	b.mustConverge(vol("r_00000", smallKiB), false)
	small := b.wantReady(vol("r_00000", smallKiB))
	if err := b.m.WriteContent(small.Path, simhost.KeyUserData, "precious"); err != nil {
		t.Fatal(err)
	}
	want := vol("r_00000", largeKiB)
	b.mustConverge(want, false)
	large := b.wantReady(want)
	if got := b.m.ReadContent(large.Path, simhost.KeyUserData); got != "precious" {
		t.Errorf("data after growing = %q", got)
	}
	if large.Path != small.Path {
		t.Errorf("growing moved the device from %s to %s", small.Path, large.Path)
	}
}

func testSmallerSizeIsIgnored(t *testing.T, h Harness) {
	b := newFixture(t, h)
	b.mustConverge(vol("r_00000", largeKiB), false)
	b.m.ForgetCommands()
	b.mustConverge(vol("r_00000", smallKiB), false)
	b.wantReady(vol("r_00000", largeKiB))
	if c := b.m.Changes(); len(c) != 0 {
		t.Errorf("requesting a smaller size changed the volume: %v", c)
	}
}

func testDelete(t *testing.T, h Harness) {
	b := newFixture(t, h)
	before, _, err := b.scan()
	if err != nil {
		t.Fatal(err)
	}
	other := vol("r_00001", smallKiB)
	b.mustConverge(other, false)
	b.mustConverge(vol("r_00000", smallKiB), false)
	for range 2 { // Deleting a volume twice is not an error.
		b.mustConverge(vol("r_00000", smallKiB), true)
		if d := b.find("r_00000"); d != nil {
			t.Fatalf("the deleted volume still exists: %+v", d)
		}
	}
	b.wantReady(other)
	b.mustConverge(other, true)
	after, _, err := b.scan()
	if err != nil {
		t.Fatal(err)
	}
	if before.Space.FreeKiB != after.Space.FreeKiB {
		t.Errorf("free space was %d KiB and is %d KiB after deleting all volumes",
			before.Space.FreeKiB, after.Space.FreeKiB)
	}
}

func testInUse(t *testing.T, h Harness) {
	for name, hold := range map[string]func(m *simhost.Machine, path string) error{
		"mounted":             func(m *simhost.Machine, path string) error { return m.Mount(path, "/mnt") },
		"held by a layer":     func(m *simhost.Machine, path string) error { return m.AddHolder(path, "drbd1000") },
		"opened by a process": func(m *simhost.Machine, path string) error { return m.HoldOpen(path) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, h)
			want := vol("r_00000", smallKiB)
			b.prepare([]provider.Volume{want})
			path := b.wantReady(want).Path
			if err := hold(b.m, path); err != nil {
				t.Fatal(err)
			}
			// The caller of PlanDelete itself rejects a device that is known to be open.
			if d := b.find(want.Name); d == nil || !d.Open {
				if err := b.converge(want, true); err == nil {
					t.Error("a volume in use was deleted")
				}
			}
			if got := b.m.ReadContent(path, simhost.KeyUserData); got != "precious" {
				t.Errorf("data of a volume in use = %q", got)
			}
			if err := b.m.Release(path); err != nil {
				t.Fatal(err)
			}
			b.mustConverge(want, false) // The deletion was canceled.
			if d := b.wantReady(want); b.m.ReadContent(d.Path, simhost.KeyUserData) != "precious" {
				t.Error("the data was lost after a rejected deletion")
			}
		})
	}
}

func testReboot(t *testing.T, h Harness) {
	b := newFixture(t, h)
	want := vol("r_00000", smallKiB)
	b.mustConverge(want, false)
	if err := b.m.WriteContent(b.wantReady(want).Path, simhost.KeyUserData, "precious"); err != nil {
		t.Fatal(err)
	}
	b.m.PowerLoss(-1)
	b.restart()
	b.mustConverge(want, false)
	if d := b.wantReady(want); b.m.ReadContent(d.Path, simhost.KeyUserData) != "precious" {
		t.Error("the data was lost after a reboot")
	}
}

func testMissingTool(t *testing.T, h Harness) {
	b := newFixture(t, h)
	b.m.ForgetCommands()
	if _, _, err := b.scan(); err != nil {
		t.Fatal(err)
	}
	for _, c := range b.m.Commands() {
		b := newFixture(t, h)
		b.m.Uninstall(c.Argv[0])
		obs, err := h.Provider.Scan(context.Background(), b.host, []provider.Pool{b.pool})
		if err == nil && obs.Pools[b.pool.Name].Err == nil {
			t.Errorf("the scan reports no error although %s is missing", c.Argv[0])
		}
	}
}
