package providertest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// maxRounds limits the number of scan-and-plan rounds for one operation.
const maxRounds = 12

// errNoConvergence is returned if a plan still has steps after maxRounds.
var errNoConvergence = errors.New("the plan does not converge")

// fixture is one simulated node with the pool under test.
type fixture struct {
	t    *testing.T
	h    Harness
	m    *simhost.Machine
	pool provider.Pool
	host hostio.Host
}

func newFixture(t *testing.T, h Harness) *fixture {
	t.Helper()
	m, pool := h.Setup(t)
	return &fixture{t: t, h: h, m: m, pool: pool, host: m.Process()}
}

func vol(name string, sizeKiB int64) provider.Volume {
	return provider.Volume{
		UUID:    "11111111-2222-4333-8444-" + fmt.Sprintf("%012x", len(name)) + name,
		Name:    name,
		SizeKiB: sizeKiB,
	}
}

// restart simulates a restart of the satellite after a crash.
func (b *fixture) restart() {
	b.m.SetFaults(nil)
	b.host = b.m.Process()
}

func (b *fixture) scan() (provider.PoolState, map[string]provider.ObservedDevice, error) {
	obs, err := b.h.Provider.Scan(context.Background(), b.host, []provider.Pool{b.pool})
	if err != nil {
		return provider.PoolState{}, nil, err
	}
	return obs.Pools[b.pool.Name], obs.Devices[b.pool.Name], nil
}

// planOne plans one volume after a new scan.
func (b *fixture) planOne(want provider.Volume, remove bool) ([]provider.Step, error) {
	state, devices, err := b.scan()
	if err != nil {
		return nil, err
	}
	var have *provider.ObservedDevice
	if d, found := devices[want.Name]; found {
		have = &d
	}
	if remove {
		return b.h.Provider.PlanDelete(b.pool, want, have)
	}
	return b.h.Provider.Plan(b.pool, state, want, have)
}

// converge plans and executes steps until there is nothing left to do.
func (b *fixture) converge(want provider.Volume, remove bool) error {
	for range maxRounds {
		steps, err := b.planOne(want, remove)
		if err != nil || len(steps) == 0 {
			return err
		}
		for _, s := range steps {
			if err := provider.Execute(context.Background(), b.host, s); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("%s: %w", want.Name, errNoConvergence)
}

func (b *fixture) mustConverge(want provider.Volume, remove bool) {
	b.t.Helper()
	if err := b.converge(want, remove); err != nil {
		b.t.Fatalf("converge %s (remove %v): %v", want.Name, remove, err)
	}
}

// find returns the observed device, or nil if there is none.
func (b *fixture) find(name string) *provider.ObservedDevice {
	b.t.Helper()
	_, devices, err := b.scan()
	if err != nil {
		b.t.Fatalf("scan: %v", err)
	}
	if d, found := devices[name]; found {
		return &d
	}
	return nil
}

// wantReady checks that a volume exists in the desired state.
func (b *fixture) wantReady(want provider.Volume) *provider.ObservedDevice {
	b.t.Helper()
	d := b.find(want.Name)
	switch {
	case d == nil:
		b.t.Fatalf("%s does not exist", want.Name)
	case d.UUID != want.UUID:
		b.t.Fatalf("%s has UUID %q, want %q", want.Name, d.UUID, want.UUID)
	case d.SizeKiB < want.SizeKiB:
		b.t.Fatalf("%s has %d KiB, want %d", want.Name, d.SizeKiB, want.SizeKiB)
	case b.m.DeviceSize(d.Path) < want.SizeKiB*1024:
		b.t.Fatalf("%s: device %q has %d bytes, want %d KiB", want.Name, d.Path, b.m.DeviceSize(d.Path), want.SizeKiB)
	}
	return d
}

func (b *fixture) wantUndisturbed() {
	b.t.Helper()
	for _, d := range b.m.ModifiedForeignObjects() {
		b.t.Errorf("a foreign object was modified: %s", d)
	}
}

// wantAPIError checks that err is an API error with a message, a cause and a correction.
func wantAPIError(t *testing.T, err error) *apierror.Error {
	t.Helper()
	f, ok := apierror.As(err)
	if !ok {
		t.Fatalf("got %v, want an API error", err)
	}
	if f.Message == "" || f.Cause == "" || f.Correction == "" {
		t.Errorf("the error is missing its message, cause or correction: %+v", f)
	}
	return f
}
