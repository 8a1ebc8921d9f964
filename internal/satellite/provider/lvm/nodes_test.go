package lvm_test

import (
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
)

func TestMissingDevicePathIsRestored(t *testing.T) {
	const device = "/dev/lab/db-1_00000"
	m, pool := lvmByMachine{}.setup(t, thinPool())
	want := provider.Volume{Name: "db-1_00000", UUID: "11111111-2222-4333-8444-555555555555", SizeKiB: 8192}
	reconcile := func() (steps []provider.Step) {
		t.Helper()
		seen, err := lvm.New().Scan(t.Context(), m, []provider.Pool{pool})
		var have *provider.ObservedDevice
		if d, exists := seen.Devices[pool.Name][want.Name]; exists {
			have = &d
		}
		if err == nil {
			steps, err = lvm.New().Plan(pool, seen.Pools[pool.Name], want, have)
		}
		for i := 0; err == nil && i < len(steps); i++ {
			err = provider.Execute(t.Context(), m, steps[i])
		}
		if err != nil {
			t.Fatal(err)
		}
		return steps
	}
	reconcile()
	if err := m.RemoveLinks(device); err != nil {
		t.Fatal(err)
	}
	reconcile()
	if paths, err := m.Glob(t.Context(), device); err != nil || len(paths) != 1 {
		t.Errorf("got the paths %v, %v", paths, err)
	}
	if steps := reconcile(); len(steps) > 0 {
		t.Errorf("the plan does not converge: %v", steps)
	}
}
