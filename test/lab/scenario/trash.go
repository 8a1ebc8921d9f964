package scenario

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// trashAndExtension restores resources that were deleted at once and replica by replica, and fills a thin pool.
func trashAndExtension(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	one := l.Node(1)
	sums := map[string]string{"vol": c.spawnFilled(ctx, t, threeReplicaGroup, "vol"),
		"pair": c.spawnFilled(ctx, t, twoReplicaGroup, "pair")}
	for name := range sums {
		c.runCLI(ctx, t, "resource-definition", "delete", name)
	}
	sums["old"], sums["vol"] = sums["vol"], c.spawnFilled(ctx, t, threeReplicaGroup, "vol")
	t.Log(c.runCLI(ctx, t, "trash", "list"))
	c.runCLI(ctx, t, "trash", "restore", "vol", "--as", "old")
	c.runCLI(ctx, t, "trash", "restore", "pair")
	c.awaitOutput(ctx, t, "3/3 healthy", "status")
	c.checkBackingDevices(ctx, t, sums, 8)

	for _, node := range []string{"n3", "n2", "n3", "n1"} { // n3 becomes a tiebreaker first
		c.runCLI(ctx, t, "resource", "delete", node, "old")
	}
	c.runCLI(ctx, t, "resource-definition", "delete", "old")
	c.runCLI(ctx, t, "trash", "restore", "old")
	c.awaitDisks(ctx, t, "old", upToDate)
	for name, want := range sums {
		if got := deviceChecksum(ctx, t, one, c.device(ctx, t, one, name)); got != want {
			t.Errorf("%s has the checksum %s, want %s", name, got, want)
		}
		overwrite(ctx, t, one, c.device(ctx, t, one, name))
		c.runCLI(ctx, t, "resource-definition", "delete", name)
		c.runCLI(ctx, t, "trash", "purge", "--yes", name)
	}
	c.awaitVolumes(ctx, t, nil)

	mustShell(ctx, t, one, `lvcreate -qq --type thin-pool -L 20M -n small vg; lvcreate -qq -V 99M -n filler vg/small`)
	c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", "n1", "small", "vg/small")
	mustShell(ctx, t, one, "dd if=/dev/zero of=/dev/vg/filler bs=1M count=17 oflag=direct")
	c.await(ctx, t, "the extension of the thin pool", func() (bool, string) {
		out := mustRun(ctx, t, one, "lvs", "-o", "lv_size", "vg/small")
		return strings.Contains(out, "84.00m"), out
	})
}

// emptyTrash purges all deleted resources, so that a scenario can check that nothing remains of them.
func (c cluster) emptyTrash(ctx context.Context, t *testing.T) {
	t.Helper()
	// A controller that is still starting lists nothing; the caller's check then fails or repeats this.
	out, _ := c.lab.Node(1).Run(ctx, vm.BinaryClient, "-m", "trash", "list")
	for _, id := range regexp.MustCompile(`"id": *"([^"]+)"`).FindAllStringSubmatch(out, -1) {
		c.runCLI(ctx, t, "trash", "purge", "--yes", id[1])
	}
}

// trashUnderPressure deletes a resource with external metadata, and then needs its space on one node while the
// controller is stopped. That pool must neither fill nor grow, and the other nodes must keep their replicas.
func trashUnderPressure(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := smallPools(ctx, t, l, "-L 96M")
	shellOnAll(ctx, t, l, releaseFreeSpace)
	c.runCLI(ctx, t, "resource-group", "set-property", threeReplicaGroup, "StorPoolNameDrbdMeta", pool)
	sums := map[string]string{"vol": c.spawnFilled(ctx, t, threeReplicaGroup, "vol")}
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.runCLI(ctx, t, "resource-definition", "create", "live")
	c.runCLI(ctx, t, "volume-definition", "create", "live", "72M")
	c.runCLI(ctx, t, "resource", "create", "n3", "live", "--storage-pool", pool, "--layer-list", "storage")

	three := l.Node(3)
	mustShell(ctx, t, l.Node(1), "kill -STOP $(pidof holdfast-controller)")
	mustShell(ctx, t, three, `for i in $(seq 0 17); do
dd of=/dev/vg/live_00000 bs=4M seek=$i count=1 iflag=fullblock oflag=direct status=none < <(yes); sleep 1; done`)
	c.await(ctx, t, "the purge on n3", func() (bool, string) {
		left := strings.Join(c.volumes(ctx, t, three), ", ")
		return !strings.Contains(left, "trash-"), left
	})
	mustShell(ctx, t, l.Node(1), "kill -CONT $(pidof holdfast-controller)")
	mustShell(ctx, t, three, "cmp -n 72M /dev/vg/live_00000 - < <(yes); lvs -o lv_size vg/pool | grep 96.00m")

	c.await(ctx, t, "the report of the purge", func() (bool, string) {
		out, err := l.Node(1).Run(ctx, vm.BinaryClient, "trash", "list")
		return err == nil && !strings.Contains(out, "n3"), out
	})
	c.awaitOnline(ctx, t)
	c.runCLI(ctx, t, "trash", "restore", "vol")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	c.checkBackingDevices(ctx, t, sums, 2)
}
