package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// devicePools checks that storage pools are created on unused disks and that used disks are rejected. Volumes
// in thin, thick and file pools must keep their data across a resize and a restart of both daemons.
func devicePools(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := cluster{lab: l}
	c.startDaemons(ctx, t)
	n := l.Node(1)
	c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
	disk := func(nr string) string {
		return strings.TrimSpace(mustShell(ctx, t, n, "readlink -f /dev/disk/by-id/virtio-$(hostname)-data"+nr))
	}
	one, two := disk("1"), disk("2")
	if out := c.runCLI(ctx, t, "--no-color", "physical-storage", "list"); !strings.Contains(out, one) ||
		!strings.Contains(out, two) {
		t.Errorf("the unused disks %s and %s are not listed:\n%s", one, two, out)
	}
	c.runCLI(ctx, t, "physical-storage", "create-device-pool", "lvmthin", n.Name(), one, "--pool-name", "fast",
		"--storage-pool", "thin")
	c.runCLI(ctx, t, "physical-storage", "create-device-pool", "lvm", n.Name(), two, "--pool-name", "slow",
		"--storage-pool", "thick")
	mustShell(ctx, t, n, "mkdir -p /var/lib/images")
	c.runCLI(ctx, t, "storage-pool", "create", "filethin", n.Name(), "files", "/var/lib/images")
	out, err := n.Run(ctx, vm.BinaryClient, "--no-color", "physical-storage", "create-device-pool", "lvm", n.Name(),
		one, "--pool-name", "again")
	if err == nil {
		t.Errorf("a disk in use was accepted for a second pool:\n%s", out)
	}
	for _, p := range []string{"thin", "thick", "files"} {
		c.runCLI(ctx, t, "resource-group", "create", "in-"+p, "--place-count", "1", "--storage-pool", p,
			"--layer-list", "storage")
		c.runCLI(ctx, t, "volume-group", "create", "in-"+p)
		c.runCLI(ctx, t, "resource-group", "spawn-resources", "in-"+p, "on-"+p, "64M")
	}
	fill := `
for d in /dev/linstor_fast/on-thin_00000 /dev/slow/on-thick_00000 $(losetup -nO NAME -j /var/lib/images/on-files_00000.img); do
	dd if=/dev/urandom of=$d bs=1M count=64 oflag=direct status=none
done`
	sums := `
for d in /dev/linstor_fast/on-thin_00000 /dev/slow/on-thick_00000 $(losetup -nO NAME -j /var/lib/images/on-files_00000.img); do
	dd if=$d bs=1M count=64 iflag=direct status=none | sha256sum
done`
	mustShell(ctx, t, n, fill)
	before := mustShell(ctx, t, n, sums)
	for _, p := range []string{"thin", "thick", "files"} {
		c.runCLI(ctx, t, "volume-definition", "set-size", "on-"+p, "0", "128M")
	}
	noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	noError(t, n.KillDaemon(ctx, vm.BinaryController))
	noError(t, n.StartSatellite(ctx))
	noError(t, l.StartController(ctx))
	c.await(ctx, t, "the node online again", func() (bool, string) {
		out := c.runCLI(ctx, t, "-m", "--output-version", "v1", "node", "list")
		return strings.Contains(out, `"ONLINE"`), out
	})
	if after := mustShell(ctx, t, n, sums); after != before {
		t.Errorf("the data differs after growing and restarting:\n%s\n%s", before, after)
	}
	for _, p := range []string{"thin", "thick", "files"} {
		c.runCLI(ctx, t, "resource-definition", "delete", "on-"+p)
	}
	c.emptyTrash(ctx, t)
	if left := mustShell(ctx, t, n,
		"lvs --noheadings -o lv_name; losetup -l -n; ls /var/lib/images"); strings.Contains(left, "_00000") {
		t.Errorf("volumes were not removed:\n%s", left)
	}
}
