package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// bcacheLayer tests a volume on bcache. It must keep its data across a satellite restart and a power failure,
// grow while unused, flush its cache when deactivated, and leave nothing behind when deleted.
func bcacheLayer(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpLayers(ctx, t, l)
	n := l.Node(2)
	c.runCLI(ctx, t, "controller", "set-property", "BCache/PoolName", fastPool)
	c.runCLI(ctx, t, "controller", "set-property", "BCache/Size", "524288")
	c.runCLI(ctx, t, "controller", "set-property", "BCache/Writeback", "True")
	c.defineResource(ctx, t, "vol", "64M", "bcache,storage")
	c.placeReplica(ctx, t, "vol", n)
	dev := c.awaitDevice(ctx, t, n, "vol")
	sum := createTestFile(ctx, t, n, dev, "/mnt", 16)
	t.Logf("%s: %s", dev,
		mustShell(ctx, t, n, "head /sys/fs/bcache/*-*/bdev0/{state,cache_mode,dirty_data,writeback_percent,dev/size,"+
			"dev/uevent}; lsblk; bcache-super-show /dev/vg/vol_00000"))
	c.awaitSize(ctx, t, n, dev, 64)
	c.restartSatellite(ctx, t, n)
	checkSum(t, "after a satellite restart", mustShell(ctx, t, n, "sha256sum </mnt/data"), sum)
	c.reboot(ctx, t)
	checkSum(t, "after the power cut", mountAndChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, "vol")), sum)
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "96M")
	dev = c.awaitDevice(ctx, t, n, "vol")
	c.awaitSize(ctx, t, n, dev, 96)
	c.runCLI(ctx, t, "resource", "deactivate", n.Name(), "vol")
	c.await(ctx, t, "the cache to be detached", func() (bool, string) {
		out, _ := n.Shell(ctx, "ls -d /sys/block/bcache* /sys/fs/bcache/*-* 2>/dev/null")
		return out == "", out
	})
	// The data starts after the bcache superblock.
	checkSum(t, "on the backing device", mustShell(ctx, t, n, `
lvchange -qq -K -ay vg/vol_00000; udevadm settle
loop=$(losetup -f --show -r -o 8192 /dev/vg/vol_00000)
mkdir -p /run/look; mount -o ro,noload $loop /run/look
sha256sum </run/look/data
umount /run/look; losetup -d $loop`), sum)
	c.runCLI(ctx, t, "resource", "activate", n.Name(), "vol")
	checkSum(t, "after reactivation", mountAndChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, "vol")), sum)
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitVolumes(ctx, t, nil)
	c.checkNoDevices(ctx, t, "vol_00000", "bcache0")
}
