// Package providertest is the conformance test suite for package provider. It checks on a simulated node how
// a storage provider must behave, including under injected faults.
//
// A provider that passes Run converges after a crash at any point, never touches objects that Holdfast does
// not own, and leaves no partially created volumes behind. The suite has no provider-specific knowledge; all
// differences are supplied through Harness.
package providertest

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// Volume and pool sizes that the suite uses. A pool must be able to hold several volumes.
const (
	// PoolKiB is the approximate size of the pool that Setup should create.
	PoolKiB  = 1 << 20
	smallKiB = 8 << 10
	largeKiB = 24 << 10
)

// Harness adapts the suite to one kind of pool.
type Harness struct {
	Kind     v1.ProviderKind
	Provider provider.Provider
	// Setup creates a machine with one healthy, empty pool of about PoolKiB.
	Setup func(t testing.TB) (*simhost.Machine, provider.Pool)
	// WithMissingBacking returns a copy of the pool whose backing storage does not exist on that machine.
	WithMissingBacking func(pool provider.Pool) provider.Pool
	// ForeignObjects lists ways to create an object that Holdfast does not own under the on-disk name of a
	// volume. The simulated host records any change to such an object. Each function runs on its own machine.
	ForeignObjects map[string]func(m *simhost.Machine, pool provider.Pool, name string) error
	// LinstorCreateCommands returns the commands with which LINSTOR creates a volume of the given size.
	LinstorCreateCommands func(pool provider.Pool, name string, sizeKiB int64) []hostio.Cmd
	// TakeOverRechecksTag reports that the takeover step itself skips a volume that has received a different
	// ownership tag since the scan.
	TakeOverRechecksTag bool
	// UnitKiB is the unit to which sizes are rounded up. It must be set if it is larger than the suite's
	// volumes.
	UnitKiB int64
	// FillPool uses up all free space in the pool. It is nil for thin pools, where the provider cannot detect
	// that the pool is full before a volume is written.
	FillPool func(m *simhost.Machine, pool provider.Pool)
}

// Run runs the entire suite.
func Run(t *testing.T, h Harness) {
	t.Helper()
	for _, c := range []struct {
		name string
		run  func(t *testing.T, h Harness)
	}{
		{"traits", testKindIsListed},
		{"create", testCreate},
		{"create is idempotent", testIdempotent},
		{"plan is pure", testPlanIsPure},
		{"scan is read-only and runs a fixed number of commands", testScan},
		{"grow keeps data", testGrow},
		{"smaller size is ignored", testSmallerSizeIsIgnored},
		{"delete", testDelete},
		{"volume in use is kept", testInUse},
		{"reboot", testReboot},
		{"other UUID", testOtherUUID},
		{"foreign", testForeign},
		{"foreign object appears after planning", testForeignRace},
		{"takeover from LINSTOR", testTakeOver},
		{"takeover of a foreign volume", testTakeOverForeign},
		{"missing pool", testMissingPool},
		{"missing tool", testMissingTool},
		{"too large", testTooLarge},
		{"pool fills up during creation", testFullDuringCreation},
		{"crash", testCrash},
		{"random faults", testRandom},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, h) })
	}
}

func testKindIsListed(t *testing.T, h Harness) {
	for _, k := range h.Provider.Kinds() {
		if k.Kind == h.Kind {
			if !capability.Of(k.Kind).Has(capability.Implemented) {
				t.Errorf("the capability catalog does not list %s as supported by a provider", k.Kind)
			}
			return
		}
	}
	t.Fatalf("Kinds does not list %s", h.Kind)
}
