package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// nvmeLayer uses a volume from another node over NVMe/TCP. It checks a resize, recovery after a power failure
// of the target, and that the initiator is deleted before the target. It then tests a write cache on the
// initiator.
func nvmeLayer(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpLayers(ctx, t, l)
	target, initiator := l.Node(1), l.Node(2)
	c.runCLI(ctx, t, "controller", "set-property", "NVMe/TRType", "tcp")
	c.defineResource(ctx, t, "vol", "64M", "nvme,storage")
	c.placeReplica(ctx, t, "vol", target)
	c.runCLI(ctx, t, "resource", "create", initiator.Name(), "vol", "--nvme-initiator")
	dev := c.awaitDevice(ctx, t, initiator, "vol")
	if !strings.HasPrefix(dev, "/dev/nvme") {
		t.Errorf("the initiator's device is %s", dev)
	}
	sum := createTestFile(ctx, t, initiator, dev, "/mnt", 16)
	if _, err := l.Node(3).Shell(ctx, "modprobe nvme-tcp; nvme connect -t tcp -s 4420 -n LS-NVMe_vol -a "+
		target.Addr(vm.NetA)); err == nil {
		t.Error("a host that is not an initiator could connect")
	}
	mustShell(ctx, t, target, "dmesg | grep 'LS-NVMe_vol not allowed'")
	c.restartSatellite(ctx, t, target)
	c.restartSatellite(ctx, t, initiator)
	checkSum(t, "after restarting the satellites",
		mustShell(ctx, t, initiator, "echo 3 >/proc/sys/vm/drop_caches; sha256sum </mnt/data"), sum)
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "96M")
	c.await(ctx, t, "the larger device on the initiator", func() (bool, string) {
		out, _ := initiator.Shell(ctx, "blockdev --getsize64 "+dev)
		return strings.TrimSpace(out) == "100663296", out
	})
	mustShell(ctx, t, initiator, "resize2fs "+dev+" 2>/dev/null; umount /mnt")
	target.PowerOff()
	noError(t, target.PowerOn(ctx))
	noError(t, target.StartSatellite(ctx))
	noError(t, l.StartController(ctx))
	c.awaitOnline(ctx, t)
	c.await(ctx, t, "a live connection", func() (bool, string) {
		out, _ := initiator.Shell(ctx, "cat /sys/class/nvme/nvme*/state")
		return strings.TrimSpace(out) == "live", out
	})
	dev = c.awaitDevice(ctx, t, initiator, "vol")
	checkSum(t, "after the target's power cut", mountAndChecksum(ctx, t, initiator, dev), sum)
	c.disconnectByHand(ctx, t, initiator, sum)
	c.runCLI(ctx, t, "resource", "delete", initiator.Name(), "vol")
	if left := mustShell(ctx, t, initiator, "ls /sys/class/nvme 2>/dev/null || true"); left != "" {
		t.Errorf("the initiator is still connected: %s", left)
	}
	c.runCLI(ctx, t, "resource", "create", initiator.Name(), "vol", "--nvme-initiator")
	dev = c.awaitDevice(ctx, t, initiator, "vol")
	checkSum(t, "after reconnecting", mountAndChecksum(ctx, t, initiator, dev), sum)
	c.deleteInUse(ctx, t, target, initiator, dev)
	c.awaitVolumes(ctx, t, nil)
	c.checkNoDevices(ctx, t, "vol_00000", "LS-NVMe_vol", "nvme")
	c.remoteWriteCache(ctx, t)
}

// remoteWriteCache tests a write cache on an NVMe initiator. The cache must keep its data across a power
// failure, and must be flushed to the target when the initiator is deleted, even if the deletion was
// requested while the node was off. Another initiator then reads the data.
func (c cluster) remoteWriteCache(ctx context.Context, t *testing.T) {
	t.Helper()
	target, initiator, third := c.lab.Node(1), c.lab.Node(2), c.lab.Node(3)
	for key, value := range map[string]string{
		"Writecache/PoolName":              fastPool,
		"Writecache/Size":                  "32768",
		"Writecache/Options/HighWatermark": "90",
	} {
		c.runCLI(ctx, t, "controller", "set-property", key, value)
	}
	c.defineResource(ctx, t, "far", "64M", "writecache,nvme,storage")
	c.placeReplica(ctx, t, "far", target)
	c.runCLI(ctx, t, "resource", "create", initiator.Name(), "far", "--nvme-initiator")
	dev := c.awaitDevice(ctx, t, initiator, "far")
	if !strings.HasSuffix(dev, "/linstor_writecache_far_00000") {
		t.Errorf("the initiator's device is %s", dev)
	}
	if out := mustShell(ctx, t, target, "dmsetup ls; lvs --noheadings -o lv_name"); strings.Contains(out,
		"far.cache") ||
		strings.Contains(out, "writecache_far") {
		t.Errorf("the target has a cache device:\n%s", out)
	}
	sum := createTestFile(ctx, t, initiator, dev, "/mnt", 8)
	mustShell(ctx, t, initiator, "umount /mnt; sync")
	t.Logf("the cache after writing: %s", mustShell(ctx, t, initiator, "dmsetup status linstor_writecache_far_00000"))
	c.powerCut(ctx, t, initiator, nil)
	checkSum(t, "behind the write cache after its power cut",
		mountAndChecksum(ctx, t, initiator, c.awaitDevice(ctx, t, initiator, "far")), sum)
	c.runCLI(ctx, t, "resource", "delete", initiator.Name(), "far")
	c.awaitRemoved(ctx, t, initiator, "far")
	c.runCLI(ctx, t, "resource", "create", third.Name(), "far", "--nvme-initiator")
	dev = c.awaitDevice(ctx, t, third, "far")
	checkSum(t, "on another initiator", mountAndChecksum(ctx, t, third, dev), sum)
	sum = mustShell(ctx, t, third, "mount "+dev+` /mnt
dd if=/dev/urandom of=/mnt/data bs=1M count=8 conv=fsync,notrunc status=none
sha256sum </mnt/data; umount /mnt; sync`)
	t.Logf("the cache after writing: %s", mustShell(ctx, t, third, "dmsetup status linstor_writecache_far_00000"))
	c.powerCut(ctx, t, third, func() {
		// Until the node is reported offline, its device keeps its last known state.
		c.await(ctx, t, "the deletion of 'far' to start on "+third.Name(), func() (bool, string) {
			output, err := target.Run(ctx, vm.BinaryClient, "--no-color", "resource", "delete", third.Name(), "far")
			out := c.runCLI(ctx, t, "--no-color", "resource", "list", "--nodes", third.Name())
			return strings.Contains(out, "DELETING"), fmt.Sprintf("%v %s\n%s", err, output, out)
		})
	})
	c.awaitRemoved(ctx, t, third, "far")
	c.runCLI(ctx, t, "resource", "create", initiator.Name(), "far", "--nvme-initiator")
	checkSum(t, "after a deletion while the node was off",
		mountAndChecksum(ctx, t, initiator, c.awaitDevice(ctx, t, initiator, "far")), sum)
	c.runCLI(ctx, t, "resource-definition", "delete", "far")
	c.awaitVolumes(ctx, t, nil)
	c.checkNoDevices(ctx, t, "far_00000", "far.cache_00000", "LS-NVMe_far", "nvme")
}

// powerCut powers a node off, calls meanwhile if it is not nil, and starts the node again.
func (c cluster) powerCut(ctx context.Context, t *testing.T, n *vm.Node, meanwhile func()) {
	t.Helper()
	n.PowerOff()
	if meanwhile != nil {
		meanwhile()
	}
	noError(t, n.PowerOn(ctx))
	noError(t, n.StartSatellite(ctx))
	c.awaitOnline(ctx, t)
}

// awaitRemoved waits until a node has no replica of a resource and checks for leftover devices.
func (c cluster) awaitRemoved(ctx context.Context, t *testing.T, n *vm.Node, resource string) {
	t.Helper()
	c.await(ctx, t, resource+" to be removed from "+n.Name(), func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list", "--nodes", n.Name(), "--resources", resource)
		return !strings.Contains(out, resource), out
	})
	left := mustShell(ctx, t, n, "dmsetup ls; lvs --noheadings -o lv_name; ls /sys/class/nvme 2>/dev/null || true")
	for _, name := range []string{resource + ".cache", "cache_" + resource, "nvme"} {
		if strings.Contains(left, name) {
			t.Errorf("%s has leftover devices of %s:\n%s", n.Name(), resource, left)
		}
	}
}

// disconnectByHand disconnects the volume with nvme-cli and checks that the satellite reconnects it.
func (c cluster) disconnectByHand(ctx context.Context, t *testing.T, n *vm.Node, sum string) {
	t.Helper()
	mustShell(ctx, t, n, "nvme disconnect-all")
	c.restartSatellite(ctx, t, n)
	checkSum(t, "after it was disconnected by hand", mountAndChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, "vol")), sum)
}

// deleteInUse deletes the resource definition while the initiator has the volume mounted. The target must
// remain until it is unmounted.
func (c cluster) deleteInUse(ctx context.Context, t *testing.T, target, initiator *vm.Node, dev string) {
	t.Helper()
	mustShell(ctx, t, initiator, "mount "+dev+" /mnt")
	out, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "--no-color", "resource-definition", "delete", "vol")
	t.Logf("deleting a mounted volume returned %v\n%s", err, out)
	mustShell(ctx, t, initiator, "echo still >/mnt/here && sync && umount /mnt")
	if len(c.volumes(ctx, t, target)) == 0 {
		t.Error("the target's volume was removed while the initiator had it mounted")
	}
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.await(ctx, t, "the removal of the volume", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list")
		return !strings.Contains(out, "vol"), out
	})
}
