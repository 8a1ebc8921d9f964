package lvm_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestRealDifferences checks that a real thin pool reports which blocks a snapshot has and which of them
// differ from an earlier snapshot, and that the metadata snapshot is released.
func TestRealDifferences(t *testing.T) {
	needReal(t)
	tools.Need(t, "thin_delta", "thin_dump", "dmsetup")
	ctx, h, p := context.Background(), realHost{}, lvm.New()
	image := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(image, 1<<30); err != nil {
		t.Fatal(err)
	}
	loop, vg := sh(t, "losetup", "--find", "--show", image), "hf-t"+uuid.NewString()[:8]
	t.Cleanup(func() { sh(t, "losetup", "-d", loop) })
	sh(t, "vgcreate", vg, loop)
	t.Cleanup(func() { sh(t, "vgremove", "-f", "-y", vg) })
	sh(t, "lvcreate", "--type", "thin-pool", "--chunksize", "64k", "-L", "200M", "-n", "the-pool", vg)
	sh(t, "lvcreate", "-V", "100M", "--thinpool", "the-pool", "-n", "vol", vg)
	write := func(at, blocks string) {
		sh(t, "dd", "if=/dev/urandom", "of=/dev/"+vg+"/vol", "bs=64k", "seek="+at, "count="+blocks, "oflag=direct",
			"status=none")
	}
	take := func(name string) *provider.ObservedDevice {
		id := uuid.NewString()
		sh(t, "lvcreate", "--yes", "--snapshot", "--addtag", "holdfast.uuid."+id, "--name", name, vg+"/vol")
		return &provider.ObservedDevice{Name: name, UUID: id}
	}
	write("0", "16")
	old := take("old")
	write("4", "2")
	write("100", "1")
	now := take("now")

	pool := provider.Pool{Name: "p", Kind: v1.ProviderKindLvmThin, Backing: vg + "/the-pool"}
	const block = 64 << 10
	for _, c := range []struct {
		base *provider.ObservedDevice
		want []hostio.Extent
	}{
		{nil, []hostio.Extent{{Offset: 0, Length: 16 * block}, {Offset: 100 * block, Length: block}}},
		{old, []hostio.Extent{{Offset: 4 * block, Length: 2 * block}, {Offset: 100 * block, Length: block}}},
	} {
		got, err := p.Differences(ctx, h, pool, now, c.base)
		if diff := cmp.Diff(c.want, got); diff != "" || err != nil {
			t.Errorf("from %+v: %v\n%s", c.base, err, diff)
		}
	}
	status := strings.Fields(sh(t, "dmsetup", "status",
		"/dev/mapper/"+strings.ReplaceAll(vg, "-", "--")+"-the--pool-tpool"))
	if held := status[6]; held != "-" {
		t.Errorf("the pool still holds a metadata snapshot at %s: %v", held, status)
	}
}
