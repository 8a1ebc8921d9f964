package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// breakDisk replaces the backing device of a volume with a device that fails all I/O. repairDisk restores the
// original device.
const (
	breakDisk = `
dmsetup table vg-vol_00000 >/run/table
echo "0 $(blockdev --getsz /dev/vg/vol_00000) error" >/run/broken
dmsetup suspend --noflush --nolockfs vg-vol_00000
dmsetup load vg-vol_00000 /run/broken
dmsetup resume vg-vol_00000`
	repairDisk = `
dmsetup suspend --noflush --nolockfs vg-vol_00000
dmsetup load vg-vol_00000 /run/table
dmsetup resume vg-vol_00000`
)

// diskFailure checks that no read or write fails when the disk of a volume in use fails. The disk must stay
// detached, even after a restart, until the user clears SkipDisk.
func diskFailure(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(3), "vol")
	mustShell(ctx, t, l.Node(3), breakDisk)
	c.awaitWrites(ctx, t, l.Node(3))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	c.await(ctx, t, "the SkipDisk property", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list-properties", "n3", "vol")
		return strings.Contains(out, "SkipDisk"), out
	})
	t.Logf("explained:\n%s", c.runCLI(ctx, t, "--no-color", "explain", "resource", "vol"))
	noError(t, l.Node(3).KillDaemon(ctx, vm.BinarySatellite))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	c.awaitWrites(ctx, t, l.Node(3))
	mustShell(ctx, t, l.Node(3), repairDisk)
	c.runCLI(ctx, t, "resource", "set-property", "n3", "vol", "DrbdOptions/SkipDisk")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.stopLoad(ctx, t, l.Node(3))
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
	sum := "dd if=/dev/vg/vol_00000 bs=1M count=100 iflag=direct status=none | sha256sum"
	want := mustShell(ctx, t, l.Node(1), sum)
	for _, n := range l.Nodes()[1:] {
		if got := mustShell(ctx, t, n, sum); got != want {
			t.Errorf("the storage of %s differs from that of %s", n.Name(), l.Node(1).Name())
		}
	}
	c.awaitUnused(ctx, t, "vol")
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitVolumes(ctx, t, nil)
}
