package scenario

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

func createVDOPool(n *vm.Node, options ...string) []string {
	return append([]string{"physical-storage", "create-device-pool", "lvmthin", n.Name(), n.Disk(1), n.Disk(2),
		"--pool-name", "vg/pool", "--storage-pool", pool, "--vdo-enable"}, options...)
}

func (c cluster) expectRefusedPool(ctx context.Context, t *testing.T, n *vm.Node, cause string, args []string) {
	t.Helper()
	out, err := c.client(ctx, args...)
	if err == nil || !strings.Contains(out, cause) || mustShell(ctx, t, n, "pvs 2>/dev/null") != "" {
		t.Fatalf("the pool was not refused with %q before any change: %s", cause, out)
	}
}

// vdoMissing asks for VDO on a kernel without it.
func vdoMissing(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n := bringUpWithoutPools(ctx, t, l), l.Node(1)
	c.expectRefusedPool(ctx, t, n, "no module dm-vdo", createVDOPool(n, "--vdo-slab-size", "128MiB"))
}

// vdoPool stores more data than its disks have room for, and keeps it across a power failure. It then fills VDO with
// data that cannot be compressed, which the pool must report although most of its logical space is free.
func vdoPool(ctx context.Context, t *testing.T, l *vm.Lab) {
	const memoryMiB = 2048 // for VDO's index
	n, unused := l.Node(1), filepath.Join(t.TempDir(), "disk")
	noError(t, os.WriteFile(unused, make([]byte, 1<<20), 0o600))
	noError(t, n.Extend(ctx, memoryMiB, unused))
	n.PowerOff()
	noError(t, n.PowerOn(ctx))
	noError(t, l.PutBinaries(ctx, os.Getenv("HOLDFAST_LAB_BIN")))
	c := bringUpWithoutPools(ctx, t, l)
	c.expectRefusedPool(ctx, t, n, "VDO needs 5120 MiB", createVDOPool(n))
	c.runCLI(ctx, t, createVDOPool(n, "--vdo-slab-size", "128MiB", "--vdo-logical-size", "20GiB")...)
	emptyMiB := freeMiB(ctx, t, n)
	c.defineResource(ctx, t, "copies", "2G", "storage")
	c.placeReplica(ctx, t, "copies", n)
	dev := c.awaitDevice(ctx, t, n, "copies")
	mustShell(ctx, t, n, "head -c 16M /dev/urandom >/run/piece; for i in $(seq 96); do cat /run/piece; done |\n"+
		"dd of="+dev+" bs=4M iflag=fullblock oflag=direct conv=fsync status=none")
	const readAll = "dd bs=4M count=384 iflag=direct status=none if="
	want := mustShell(ctx, t, n, "for i in $(seq 96); do cat /run/piece; done | cksum")
	n.PowerOff()
	noError(t, n.PowerOn(ctx))
	c.startDaemons(ctx, t)
	c.awaitOnline(ctx, t)
	dev = c.awaitDevice(ctx, t, n, "copies")
	checkSum(t, "after a power failure", mustShell(ctx, t, n, readAll+dev+" | cksum"), want)
	if free := freeMiB(ctx, t, n); emptyMiB > 1536 || free < emptyMiB*3/4 {
		t.Errorf("1536 MiB of copies have reduced the free space from %d to %d MiB", emptyMiB, free)
	}

	c.defineResource(ctx, t, "noise", "2G", "storage")
	c.placeReplica(ctx, t, "noise", n)
	mustShell(ctx, t, n, "! dd if=/dev/urandom of="+c.awaitDevice(ctx, t, n, "noise")+" bs=4M count=500 oflag=direct")
	c.awaitOutput(ctx, t, "physical space is exhausted", "storage-pool", "list")
	t.Log(c.outputOf(ctx, "status"))
	c.runCLI(ctx, t, "resource-definition", "delete", "noise")
	c.awaitProgress(ctx, t, "the release of the space", func() (bool, string) {
		c.emptyTrash(ctx, t)
		free := freeMiB(ctx, t, n)
		return free > emptyMiB*3/4, strconv.Itoa(free)
	})
	checkSum(t, "after the pool was full", mustShell(ctx, t, n, readAll+dev+" | cksum"), want)
}

// freeMiB returns the free space that the controller reports for the pool of a node.
func freeMiB(ctx context.Context, t *testing.T, n *vm.Node) int {
	t.Helper()
	kib, _ := strconv.Atoi(mustShell(ctx, t, n,
		"holdfast -m storage-pool list -s "+pool+" | jq '..|.free_capacity?|numbers'"))
	return kib >> 10
}
