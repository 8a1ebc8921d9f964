package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// zfsBackups checks that ZFS backups are compatible with LINSTOR in both directions: "zstd -d | zfs receive"
// accepts Holdfast's objects, and Holdfast restores the output of "zfs send | zstd". An incremental backup
// must be about as small as the change.
func zfsBackups(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := cluster{lab: l}
	c.startDaemons(ctx, t)
	c.createZpools(ctx, t, []zfsSetup{{l.Node(1), "tank", "thick"}, {l.Node(2), "slim", "thin"}})
	c.startBucket(ctx, t)
	c.spawnIn(ctx, t, "thick", "data", "64M")
	const device = "/dev/zvol/tank/data_00000"
	mustShell(ctx, t, l.Node(1), awaitLink("tank/data_00000")+"\nmkfs.ext4 -q "+device+" 16M\ndd if=/dev/urandom of="+
		device+" bs=1M count=20 seek=20 oflag=direct status=none")
	c.runCLI(ctx, t, "backup", "create", "store", "data")
	c.awaitBackups(ctx, t, 1)
	mustShell(ctx, t, l.Node(1), "blkdiscard -f -o 24M -l 4M "+device+"\ndd if=/dev/urandom of="+device+
		" bs=1M count=1 seek=50 oflag=direct status=none")
	want := zvolSum(ctx, t, l.Node(1), "tank/data_00000")
	c.runCLI(ctx, t, "backup", "create", "store", "data")
	c.awaitBackups(ctx, t, 2)
	c.testRestore(ctx, t, "data")

	mustShell(ctx, t, l.Node(1), `cd /srv/s3/backups
objects=(data_00000_*)
test $(stat -c %s ${objects[1]}) -lt 1200000
test $(grep -l '"digests"' data_*.meta | wc -l) = 1 # only the full backup has read its entire snapshot
zstd -d <${objects[0]} | zfs receive -F tank/theirs@full
zstd -d <${objects[1]} | zfs receive -F tank/theirs@increment
zfs send tank/theirs@full | zstd >${objects[0]/data/them}
zfs send -i tank/theirs@full tank/theirs@increment | zstd >${objects[1]/data/them}
for meta in data_*.meta; do sed 's/,"holdfast":.*/}/; s/"data/"them/g' $meta >${meta/data/them}; done`)
	if got := zvolSum(ctx, t, l.Node(1), "tank/theirs"); got != want {
		t.Errorf("the received volume has checksum %s, want %s", got, want)
	}
	for _, from := range []string{"data", "them"} {
		c.runCLI(ctx, t, "backup", "restore", "store", l.Node(2).Name(), "of"+from, "--resource", from,
			"--storpool-rename", "thick=thin")
		c.await(ctx, t, "the restored volume", func() (bool, string) {
			out := c.runCLI(ctx, t, "--no-color", "resource", "list-volumes", "-r", "of"+from)
			return strings.Contains(out, "/dev/zvol"), out
		})
		if got := zvolSum(ctx, t, l.Node(2), "slim/of"+from+"_00000"); got != want {
			t.Errorf("the restore of %s has %s, want %s", from, got, want)
		}
	}
}

func zvolSum(ctx context.Context, t *testing.T, n *vm.Node, dataset string) string {
	t.Helper()
	return mustShell(ctx, t, n,
		awaitLink(dataset)+"\ndd if=/dev/zvol/"+dataset+" bs=1M count=64 iflag=direct status=none | sha256sum")
}
