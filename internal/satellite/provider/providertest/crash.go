package providertest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// testCrash injects every type of fault after each change of a creation, a resize and a deletion, and checks
// that the next run completes the operation.
func testCrash(t *testing.T, h Harness) {
	faults := map[string]simhost.Fault{
		"killed":                         {Kind: simhost.Crash},
		"lost reply":                     {Kind: simhost.UnknownOutcome},
		"hung":                           {Kind: simhost.Hang},
		"power loss":                     {Kind: simhost.PowerLoss},
		"power loss, newest change lost": {Kind: simhost.PowerLoss, LostChanges: 1},
		"power loss, unsynced lost":      {Kind: simhost.PowerLoss, LostChanges: -1},
	}
	for name, f := range faults {
		t.Run(name, func(t *testing.T) {
			t.Run("create", func(t *testing.T) {
				crashAfterEachChange(t, h, f, nil, vol("r_00000", smallKiB), false)
			})
			t.Run("grow", func(t *testing.T) {
				crashAfterEachChange(t, h, f, []provider.Volume{vol("r_00000", smallKiB)},
					vol("r_00000", largeKiB), false)
			})
			t.Run("delete", func(t *testing.T) {
				crashAfterEachChange(t, h, f, []provider.Volume{vol("r_00000", smallKiB)},
					vol("r_00000", smallKiB), true)
			})
			t.Run("delete after interrupted create", func(t *testing.T) { crashThenDelete(t, h, f) })
		})
	}
}

// maxChanges limits the number of changes in one operation.
const maxChanges = 60

// crashAfterEachChange runs an operation with a fault after its kth change, for every k, and then resumes it.
func crashAfterEachChange(
	t *testing.T, h Harness, f simhost.Fault, existing []provider.Volume, want provider.Volume, remove bool,
) {
	for k := range maxChanges {
		b := newFixture(t, h)
		b.prepare(existing)
		injected, err := b.convergeWithFault(k, f, want, remove)
		if !injected {
			if err != nil {
				t.Fatalf("without a fault: %v", err)
			}
			return
		}
		if errors.Is(err, errNoConvergence) {
			t.Fatalf("fault after change %d: %v", k, err)
		}
		b.restart()
		if err := b.converge(want, remove); err != nil {
			t.Fatalf("after a fault at change %d: %v", k, err)
		}
		b.checkResult(want, remove, len(existing) > 0, fmt.Sprintf("after a fault at change %d", k))
	}
	t.Fatalf("more than %d changes", maxChanges)
}

// crashThenDelete deletes a volume whose creation was interrupted.
func crashThenDelete(t *testing.T, h Harness, f simhost.Fault) {
	want := vol("r_00000", smallKiB)
	for k := range maxChanges {
		b := newFixture(t, h)
		free, _, err := b.scan()
		if err != nil {
			t.Fatal(err)
		}
		injected, _ := b.convergeWithFault(k, f, want, false)
		if !injected {
			return
		}
		b.restart()
		if err := b.converge(want, true); err != nil {
			t.Fatalf("deleting after an interruption at change %d: %v", k, err)
		}
		b.checkResult(want, true, false, fmt.Sprintf("interrupted after change %d", k))
		after, _, err := b.scan()
		if err != nil {
			t.Fatal(err)
		}
		if free.Space.FreeKiB != after.Space.FreeKiB {
			t.Errorf("interrupted after change %d: %d KiB were not freed", k, free.Space.FreeKiB-after.Space.FreeKiB)
		}
	}
}

func (b *fixture) prepare(existing []provider.Volume) {
	b.t.Helper()
	for _, v := range existing {
		b.mustConverge(v, false)
		if err := b.m.WriteContent(b.wantReady(v).Path, simhost.KeyUserData, "precious"); err != nil {
			b.t.Fatal(err)
		}
	}
}

// convergeWithFault runs an operation with a fault after its kth change. injected reports whether the fault
// occurred.
func (b *fixture) convergeWithFault(
	k int, f simhost.Fault, want provider.Volume, remove bool,
) (injected bool, err error) {
	schedule := simhost.AfterChange(k, f)
	b.m.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		out := schedule.At(p)
		injected = injected || out.Kind != simhost.NoFault
		return out
	}))
	err = b.converge(want, remove)
	return injected, err
}

// checkResult checks the final state after an operation.
func (b *fixture) checkResult(want provider.Volume, remove, hadData bool, when string) {
	b.t.Helper()
	if remove {
		if d := b.find(want.Name); d != nil {
			b.t.Errorf("%s: the volume still exists: %+v", when, d)
		}
		return
	}
	d := b.wantReady(want)
	if got := b.m.ReadContent(d.Path, simhost.KeyUserData); hadData && got != "precious" {
		b.t.Errorf("%s: data = %q", when, got)
	}
}
