package zfs_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/zfs"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// realHost runs commands on the host that runs the test.
type realHost struct{ hostio.Host }

func (realHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	err := cmd.Run()
	r := hostio.Result{Stdout: out.Bytes(), Stderr: stderr.Bytes()}
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		r.ExitCode = exit.ExitCode()
		return r, nil
	}
	return r, err
}

// TestReal creates a pool on a file, and volumes in it.
func TestReal(t *testing.T) {
	if _, err := os.Stat("/dev/zfs"); err != nil {
		t.Skip("the kernel has no ZFS: /dev/zfs is missing")
	}
	tools.Need(t, "zfs", "zpool")
	for _, kind := range []v1.ProviderKind{v1.ProviderKindZfs, v1.ProviderKindZfsThin} {
		t.Run(string(kind), func(t *testing.T) { testRealLifecycle(t, kind) })
	}
}

func testRealLifecycle(t *testing.T, kind v1.ProviderKind) {
	ctx, h, p := context.Background(), realHost{}, zfs.New()
	image := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(image, 1<<30); err != nil {
		t.Fatal(err)
	}
	name := "hft" + uuid.NewString()[:8]
	t.Cleanup(func() {
		if _, err := hostio.RunChecked(ctx, h, hostio.Command("zpool", "destroy", name)); err != nil {
			t.Error(err)
		}
	})
	dp := provider.DevicePool{
		Kind:    kind,
		Name:    name,
		Devices: []provider.BlockDevice{{Path: image, SizeBytes: 1 << 30}},
	}
	settle(t, h, func() ([]provider.Step, error) {
		have, err := p.ScanDevicePool(ctx, h, kind, name)
		if err != nil {
			return nil, err
		}
		return p.PlanDevicePool(dp, have)
	})
	pool := provider.Pool{Name: "p", Kind: kind, Backing: name}
	want := provider.Volume{Name: "r_00000", UUID: uuid.NewString(), SizeKiB: 10001}
	volume := func(v provider.Volume, remove bool) func() ([]provider.Step, error) {
		return func() ([]provider.Step, error) {
			obs, err := p.Scan(ctx, h, []provider.Pool{pool})
			if err != nil {
				return nil, err
			}
			have := findDevice(obs, "p", v.Name)
			if remove {
				return p.PlanDelete(pool, v, have)
			}
			return p.Plan(pool, obs.Pools["p"], v, have)
		}
	}
	settle(t, h, volume(want, false))
	want.SizeKiB = 50001
	settle(t, h, volume(want, false))
	other := want
	other.UUID = uuid.NewString()
	if steps, err := volume(other, true)(); err == nil {
		t.Errorf("a volume with a different UUID would be removed: %v", steps)
	}
	testRealSnapshot(t, h, p, pool, want)
	if _, err := hostio.RunChecked(ctx, h, hostio.Command("zfs", "snapshot", name+"/r_00000@s")); err != nil {
		t.Fatal(err)
	}
	kept := want
	kept.Props = map[string]string{zfs.KeyDeleteStrategy: "Delete"}
	if steps, err := volume(kept, true)(); err == nil {
		t.Errorf("a volume with a snapshot would be removed: %v", steps)
	}
	settle(t, h, volume(want, true)) // The deletion is deferred.
	sweep := func() ([]provider.Step, error) {
		obs, err := p.Scan(ctx, h, []provider.Pool{pool})
		return slices.Concat(p.PlanSweep([]provider.Pool{pool}, obs)...), err
	}
	if steps, err := sweep(); err != nil || len(steps) > 0 {
		t.Errorf("a volume with a snapshot would be swept: %v, %v", steps, err)
	}
	if _, err := hostio.RunChecked(ctx, h,
		hostio.Command("zfs", "destroy", name+"/_deleted_r_00000_"+want.UUID+"@s")); err != nil {
		t.Fatal(err)
	}
	settle(t, h, sweep)
	r, err := hostio.RunChecked(ctx, h, hostio.Command("zfs", "list", "-H", "-o", "name", "-r", name))
	if err != nil || strings.Contains(string(r.Stdout), "r_00000") {
		t.Errorf("left behind: %s, %v", r.Stdout, err)
	}
}

// testRealSnapshot takes a snapshot and removes it. It also checks that a snapshot that only inherits the
// UUID of its volume counts as foreign.
func testRealSnapshot(t *testing.T, h hostio.Host, p *zfs.Provider, pool provider.Pool, source provider.Volume) {
	t.Helper()
	ctx := context.Background()
	snapshot := func(s provider.Volume, remove bool) func() ([]provider.Step, error) {
		return func() ([]provider.Step, error) {
			obs, err := p.Scan(ctx, h, []provider.Pool{pool})
			if err != nil {
				return nil, err
			}
			if remove {
				return p.PlanSnapshotDelete(pool, s, findDevice(obs, "p", s.Name))
			}
			return p.PlanSnapshot(pool, obs.Pools["p"], source, findDevice(obs, "p", source.Name), s,
				findDevice(obs, "p", s.Name))
		}
	}
	snap := provider.Volume{Name: p.SnapshotName(source.Name, "before-heal-20261121-191500"), UUID: uuid.NewString()}
	settle(t, h, snapshot(snap, false))
	r, err := hostio.RunChecked(ctx, h,
		hostio.Command("zfs", "list", "-H", "-t", "snapshot", "-o", "name,holdfast:uuid", "-r", pool.Backing))
	if err != nil || strings.TrimSpace(string(r.Stdout)) != pool.Backing+"/"+snap.Name+"\t"+snap.UUID {
		t.Errorf("unexpected snapshot list %q, %v", r.Stdout, err)
	}
	if steps, err := snapshot(provider.Volume{Name: snap.Name, UUID: uuid.NewString()}, true)(); err == nil {
		t.Errorf("a snapshot with a different UUID would be removed: %v", steps)
	}
	settle(t, h, snapshot(snap, true))
	foreign := provider.Volume{Name: p.SnapshotName(source.Name, "foreign"), UUID: source.UUID}
	if _, err := hostio.RunChecked(ctx, h,
		hostio.Command("zfs", "snapshot", pool.Backing+"/"+foreign.Name)); err != nil {
		t.Fatal(err)
	}
	if steps, err := snapshot(foreign, true)(); err == nil {
		t.Errorf("a foreign snapshot would be removed: %v", steps)
	}
	if _, err := hostio.RunChecked(ctx, h,
		hostio.Command("zfs", "destroy", pool.Backing+"/"+foreign.Name)); err != nil {
		t.Fatal(err)
	}
}

// settle plans and executes steps until there is nothing left to do.
func settle(t *testing.T, h hostio.Host, plan func() ([]provider.Step, error)) {
	t.Helper()
	for range 5 {
		steps, err := plan()
		if err != nil {
			t.Fatal(err)
		}
		if len(steps) == 0 {
			return
		}
		for _, s := range steps {
			if err := provider.Execute(context.Background(), h, s); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Fatal("the plan does not converge")
}
