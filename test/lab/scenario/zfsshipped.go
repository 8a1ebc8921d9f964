package scenario

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// zfsShipped ships a full and an incremental ZFS snapshot to a LINSTOR remote that points at the same
// cluster. A resource that is restored from them must have the same data, and no temporary dataset may
// remain.
func zfsShipped(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := cluster{lab: l}
	c.startDaemons(ctx, t)
	setups := []zfsSetup{{l.Node(1), "tank", "thick"}, {l.Node(2), "slim", "thin"}}
	c.createZpools(ctx, t, setups)
	c.spawnIn(ctx, t, "thick", "data", "64M")
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", "hush")
	token := strings.Fields(c.runCLI(ctx, t, "--no-color", "token", "create", "itself"))
	c.runCLI(ctx, t, "remote", "create", "linstor", "itself", "http://127.0.0.1:3370", "--token", token[len(token)-1])
	var snaps []string
	for _, blocks := range []string{"count=20 seek=3", "count=2 seek=22"} {
		mustShell(ctx, t, l.Node(1), awaitLink("tank/data_00000")+
			"\ndd if=/dev/urandom of=/dev/zvol/tank/data_00000 bs=1M oflag=direct status=none "+blocks)
		output := c.runCLI(ctx, t, "backup", "ship", "itself", "data", "copy", "--download-only", "--target-node",
			l.Node(2).Name(), "--storpool-rename", "thick=thin")
		snaps = append(snaps, regexp.MustCompile(`back_\d+_\d+`).FindString(output))
		c.await(ctx, t, "the snapshot in the other cluster", func() (bool, string) {
			out := c.runCLI(ctx, t, "--no-color", "backup", "list", "itself", "-s", snaps[len(snaps)-1])
			// the second is based on the first
			return strings.Contains(out, "Success") && strings.Contains(out, snaps[0]), out
		})
	}
	snap, want := snaps[1], zvolSum(ctx, t, l.Node(1), "tank/data_00000")
	c.runCLI(ctx, t, "snapshot", "delete", "copy", snaps[0])
	c.runCLI(ctx, t, "snapshot", "delete", "data", snaps[0])
	c.runCLI(ctx, t, "resource-definition", "create", "back")
	for _, object := range []string{"volume-definition", "resource"} {
		c.runCLI(ctx, t, "snapshot", object, "restore", "--from-resource", "copy", "--from-snapshot", snap,
			"--to-resource", "back")
	}
	if got := zvolSum(ctx, t, l.Node(2), "slim/back_00000"); got != want {
		t.Errorf("the receiving cluster has checksum %s, want %s", got, want)
	}

	for _, command := range []string{"snapshot delete copy " + snap, "snapshot delete data " + snap,
		"resource-definition delete copy", "resource-definition delete back", "resource-definition delete data"} {
		c.runCLI(ctx, t, strings.Fields(command)...)
	}
	c.emptyTrash(ctx, t)
	for _, p := range setups {
		c.await(ctx, t, "the removal of all datasets from pool "+p.zpool, func() (bool, string) {
			out := mustRun(ctx, t, p.node, "zfs", "list", "-H", "-r", "-t", "volume,snapshot", "-o", "name", p.zpool)
			return out == "", out
		})
	}
}
