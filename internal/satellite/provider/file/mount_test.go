package file

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// mounted is a machine whose mounted file systems are given.
type mounted struct {
	hostio.Host
	info string
}

func (m mounted) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if path == mountInfo {
		return []byte(m.info), nil
	}
	return m.Host.ReadFile(ctx, path)
}

// TestNothingIsMadeBeneathAMountPoint: a pool that was on a file system of its own takes
// no volume while that is not mounted, and tells how to go on.
func TestNothingIsMadeBeneathAMountPoint(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4"})
	const root = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
	look := func(info string) provider.PoolState {
		obs, err := New().Scan(context.Background(), mounted{n.m, info}, []provider.Pool{n.pool})
		if err != nil {
			t.Fatal(err)
		}
		return obs.Pools[n.pool.Name]
	}
	state := look(root + "30 22 8:17 / " + poolDir + " rw - ext4 /dev/sdb1 rw\n")
	if state.Identity != poolDir || state.Err != nil {
		t.Fatalf("identity %q, %v", state.Identity, state.Err)
	}
	n.pool.Props = map[string]string{provider.KeyIdentity: state.Identity}
	want := provider.Volume{UUID: ours, Name: "r_00000", SizeKiB: 1024}
	steps, err := New().Plan(n.pool, look(root), want, nil)
	if f, ok := apierror.As(err); !ok || len(steps) > 0 || !strings.Contains(f.Message, "not mounted") || !strings.Contains(f.Correction, provider.KeyIdentity) {
		t.Errorf("%v, %v", steps, err)
	}
}

func TestUnmountAfterTheScanStopsCreation(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
	n.pool.Props = map[string]string{provider.KeyIdentity: poolDir}
	const root = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
	before := mounted{n.m, root + "30 22 8:17 / " + poolDir + " rw - ext4 /dev/sdb1 rw\n"}
	obs, err := New().Scan(t.Context(), before, []provider.Pool{n.pool})
	if err != nil {
		t.Fatal(err)
	}
	want := provider.Volume{UUID: ours, Name: "r_00000", SizeKiB: 1024}
	steps, err := New().Plan(n.pool, obs.Pools[n.pool.Name], want, nil)
	if err != nil || len(steps) == 0 {
		t.Fatal(steps, err)
	}
	for _, st := range steps {
		if st.Write == nil {
			continue
		}
		err := provider.Execute(t.Context(), mounted{n.m, root}, st)
		if _, created := n.m.File(st.Write.Path); created || err == nil || !strings.Contains(err.Error(), "not mounted") {
			t.Errorf("%s: created %t, error %v", st, created, err)
		}
	}
}

func TestMountOf(t *testing.T) {
	mounts := []string{"/", "/srv", "/srv/pool", "/srv/po"}
	for dir, want := range map[string]string{"/srv/pool": "/srv/pool", "/srv/pool/a": "/srv/pool", "/srv/pools": "/srv", "/data": ""} {
		if got := mountOf(dir, mounts); got != want {
			t.Errorf("%s: %q", dir, got)
		}
	}
}

func TestSystemDirectoriesTakeNoPool(t *testing.T) {
	for _, dir := range []string{"/", "/etc/cron.d", "/srv/../usr/lib"} {
		if _, err := dirOf(provider.Pool{Name: "p", Backing: dir}); err == nil {
			t.Errorf("%s is taken", dir)
		}
	}
}
