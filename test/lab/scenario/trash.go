package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// trashAndExtension restores resources that were deleted at once and replica by replica, and fills a thin pool.
func trashAndExtension(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	one := l.Node(1)
	c.runCLI(ctx, t, "controller", "set-property", "Holdfast/TrashRetentionHours", "1")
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
		c.runCLI(ctx, t, "trash", "purge", name)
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
