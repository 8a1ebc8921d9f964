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

// mountInfoHost is a host with the given content of mountinfo.
type mountInfoHost struct {
	hostio.Host
	info string
}

func (m mountInfoHost) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if path == "/proc/self/mountinfo" {
		return []byte(m.info), nil
	}
	return m.Host.ReadFile(ctx, path)
}

// TestNothingIsCreatedBeneathMountPoint checks that a pool on a separate file system accepts no volumes while
// that file system is not mounted, and that the error says how to proceed.
func TestNothingIsCreatedBeneathMountPoint(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4"})
	const root = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
	scanWith := func(info string) provider.PoolState {
		obs, err := New().Scan(context.Background(), mountInfoHost{n.m, info}, []provider.Pool{n.pool})
		if err != nil {
			t.Fatal(err)
		}
		return obs.Pools[n.pool.Name]
	}
	state := scanWith(root + "30 22 8:17 / " + poolDir + " rw - ext4 /dev/sdb1 rw\n")
	if state.Identity != poolDir || state.Err != nil {
		t.Fatalf("identity %q, %v", state.Identity, state.Err)
	}
	n.pool.Props = map[string]string{provider.KeyIdentity: state.Identity}
	want := provider.Volume{UUID: testUUID, Name: "r_00000", SizeKiB: 1024}
	steps, err := New().Plan(n.pool, scanWith(root), want, nil)
	f, ok := apierror.As(err)
	explained := ok && strings.Contains(f.Message, "not mounted") &&
		strings.Contains(f.Correction, provider.KeyIdentity)
	if !explained || len(steps) > 0 {
		t.Errorf("%v, %v", steps, err)
	}
}

func TestUnmountAfterScanStopsCreation(t *testing.T) {
	n := newNode(t, simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
	n.pool.Props = map[string]string{provider.KeyIdentity: poolDir}
	const root = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
	before := mountInfoHost{n.m, root + "30 22 8:17 / " + poolDir + " rw - ext4 /dev/sdb1 rw\n"}
	obs, err := New().Scan(t.Context(), before, []provider.Pool{n.pool})
	if err != nil {
		t.Fatal(err)
	}
	want := provider.Volume{UUID: testUUID, Name: "r_00000", SizeKiB: 1024}
	steps, err := New().Plan(n.pool, obs.Pools[n.pool.Name], want, nil)
	if err != nil || len(steps) == 0 {
		t.Fatal(steps, err)
	}
	for _, st := range steps {
		if st.Write == nil {
			continue
		}
		err := provider.Execute(t.Context(), mountInfoHost{n.m, root}, st)
		if _, created := n.m.File(st.Write.Path); created || err == nil ||
			!strings.Contains(err.Error(), "not mounted") {
			t.Errorf("%s: created %t, error %v", st, created, err)
		}
	}
}

func TestMountOf(t *testing.T) {
	mounts := []string{"/", "/srv", "/srv/pool", "/srv/po"}
	for dir, want := range map[string]string{
		"/srv/pool":   "/srv/pool",
		"/srv/pool/a": "/srv/pool",
		"/srv/pools":  "/srv",
		"/data":       "",
	} {
		if got := mountOf(dir, mounts); got != want {
			t.Errorf("%s: %q", dir, got)
		}
	}
}

func TestSystemDirectoriesAreRejected(t *testing.T) {
	for _, dir := range []string{"/", "/etc/cron.d", "/srv/../usr/lib"} {
		if _, err := dirOf(provider.Pool{Name: "p", Backing: dir}); err == nil {
			t.Errorf("%s was accepted", dir)
		}
	}
}
