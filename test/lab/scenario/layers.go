package scenario

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// fastPool is the storage pool of cache devices, on the second data disk.
const fastPool = "fast"

// bringUpLayers starts Holdfast with a second storage pool on each node's second data disk.
func bringUpLayers(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := bringUp(ctx, t, l)
	shellOnAll(ctx, t, l, "vgcreate -qq fastvg /dev/disk/by-id/virtio-$(hostname)-data2")
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "storage-pool", "create", "lvm", n.Name(), fastPool, "fastvg")
	}
	return c
}

// defineResource creates a resource definition with the given layers and one volume.
func (c cluster) defineResource(ctx context.Context, t *testing.T, name, size, layers string) {
	t.Helper()
	c.runCLI(ctx, t, "resource-definition", "create", name, "--layer-list", layers)
	c.runCLI(ctx, t, "volume-definition", "create", name, size)
}

// placeReplica creates a diskful replica on a node.
func (c cluster) placeReplica(ctx context.Context, t *testing.T, name string, n *vm.Node) {
	t.Helper()
	c.runCLI(ctx, t, "resource", "create", n.Name(), name, "--storage-pool", pool)
}

// devicePath returns the device path that the CLI lists for a resource's first volume on a node, or "" if
// there is none.
func (c cluster) devicePath(ctx context.Context, t *testing.T, n *vm.Node, resource string) string {
	t.Helper()
	var all []struct {
		Name    string `json:"name"`
		Node    string `json:"node_name"`
		Volumes []struct {
			Path string `json:"device_path"`
		} `json:"volumes"`
	}
	out := c.runCLI(ctx, t, "-m", "--output-version", "v1", "volume", "list", "--resources", resource)
	if err := decodeList(out, &all); err != nil {
		t.Fatalf("read the volumes: %v in %s", err, out)
	}
	for _, r := range all {
		if r.Name == resource && r.Node == n.Name() && len(r.Volumes) > 0 {
			return r.Volumes[0].Path
		}
	}
	return ""
}

// awaitDevice waits until the listed device of a resource exists on a node, and returns its path.
func (c cluster) awaitDevice(ctx context.Context, t *testing.T, n *vm.Node, resource string) string {
	t.Helper()
	path := ""
	c.await(ctx, t, "the device of "+resource+" on "+n.Name(), func() (bool, string) {
		if path = c.devicePath(ctx, t, n, resource); path == "" {
			return false, "no path"
		}
		_, err := n.Run(ctx, "test", "-b", path)
		return err == nil, path + " does not exist"
	})
	return path
}

// createTestFile creates and mounts a file system on a device, writes a file and returns the file's checksum.
func createTestFile(ctx context.Context, t *testing.T, n *vm.Node, device, dir string, mib int) string {
	t.Helper()
	return mustShell(ctx, t, n, fmt.Sprintf(`
mkdir -p %[2]s
mkfs.ext4 -q %[1]s && mount %[1]s %[2]s
dd if=/dev/urandom of=%[2]s/data bs=1M count=%[3]d conv=fsync status=none
sha256sum <%[2]s/data`, device, dir, mib))
}

// mountAndChecksum returns the checksum of the file that fill wrote. It mounts the device temporarily and bypasses the
// page cache.
func mountAndChecksum(ctx context.Context, t *testing.T, n *vm.Node, device string, options ...string) string {
	t.Helper()
	return mustShell(ctx, t, n, fmt.Sprintf(`
mkdir -p /run/look
mount %s %s /run/look
echo 3 >/proc/sys/vm/drop_caches
sha256sum </run/look/data
umount /run/look`, strings.Join(options, " "), device))
}

// reboot powers all VMs off and on and restarts the daemons.
func (c cluster) reboot(ctx context.Context, t *testing.T) {
	t.Helper()
	c.lab.PowerOffAll()
	noError(t, c.lab.PowerOnAll(ctx))
	c.startDaemons(ctx, t)
	c.awaitOnline(ctx, t)
}

// restartSatellite kills a satellite and starts it again.
func (c cluster) restartSatellite(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	noError(t, n.StartSatellite(ctx))
	c.awaitOnline(ctx, t)
}

// checkSum fails the test if two checksums differ.
func checkSum(t *testing.T, when, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: the file has checksum %s, want %s", when, got, want)
	}
}

// checkNoDevices checks that no node has a device with one of the given names.
func (c cluster) checkNoDevices(ctx context.Context, t *testing.T, names ...string) {
	t.Helper()
	for _, n := range c.lab.Nodes() {
		left := mustShell(ctx, t, n,
			"lvs --noheadings -o lv_name; dmsetup ls; ls /sys/block; "+
				"ls /sys/kernel/config/nvmet/subsystems 2>/dev/null || true")
		for _, name := range names {
			if strings.Contains(left, name) {
				t.Errorf("%s has leftover devices of %s:\n%s", n.Name(), name, left)
			}
		}
	}
}

// awaitSize waits until a device has the given size, or slightly more because layers round up. On slow VMs, a
// resize request can return before the resize has finished.
func (c cluster) awaitSize(ctx context.Context, t *testing.T, n *vm.Node, device string, mib int64) {
	t.Helper()
	c.await(ctx, t, fmt.Sprintf("%d MiB of %s on %s", mib, device, n.Name()), func() (bool, string) {
		text := mustShell(ctx, t, n, "blockdev --getsize64 "+device)
		got, err := strconv.ParseInt(text, 10, 64)
		want := mib << 20
		return err == nil && got >= want && got < want+8<<20, text
	})
}
