package scenario

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// writtenAtOnce returns a scenario that adds count volumes under a writer and creates count resources. It writes to
// each as soon as its command has returned.
func writtenAtOnce(count int) func(context.Context, *testing.T, *vm.Lab) {
	return func(ctx context.Context, t *testing.T, l *vm.Lab) {
		c := bringUpReplicated(ctx, t, l)
		c.runCLI(ctx, t, "resource-definition", "create", "vol")
		c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
		c.runCLI(ctx, t, "resource", "create", "n1", "n2", "vol", "--storage-pool", pool)
		c.runCLI(ctx, t, "resource", "make-available", "n3", "vol")
		for i := range count {
			user := l.Node([]int{2, 3, 1}[i%3])
			// Rounds with an initial sync stand for thick and encrypted volumes.
			c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/ForceInitialSync",
				strconv.FormatBool(i%6 >= 3))
			mustShell(ctx, t, user, startSlowWriter)
			c.runCLI(ctx, t, "volume-definition", "create", "vol", "8M", "--vlmnr", "1", "--minor", "2000")
			writeAndCompare(ctx, t, l, user, "/dev/drbd2000", "vol_00001")
			mustShell(ctx, t, user, stopScrubWriter)
			c.awaitUnused(ctx, t, "vol")
			c.runCLI(ctx, t, "volume-definition", "delete", "vol", "1")

			name := "new" + strconv.Itoa(i)
			c.runCLI(ctx, t, "resource-definition", "create", name)
			c.runCLI(ctx, t, "volume-definition", "create", name, "8M", "--minor", "2001")
			c.runCLI(ctx, t, "resource", "create", "n1", "n2", name, "--storage-pool", pool)
			writeAndCompare(ctx, t, l, l.Node(1+i%2), "/dev/drbd2001", name+"_00000")
			c.awaitUnused(ctx, t, name)
			c.runCLI(ctx, t, "resource-definition", "delete", name)
			t.Logf("round %d of %d passed", i+1, count)
		}
	}
}

const startSlowWriter = `touch /run/writing; rm -f /run/rounds; exec 3<>/dev/drbd/by-res/vol/0
setsid bash -ec 'while [ -e /run/writing ]; do
	dd if=/dev/urandom of=/dev/drbd/by-res/vol/0 bs=4k count=4 oflag=direct status=none; sleep 1
done; echo done >/run/rounds' >/run/writer.log 2>&1 </dev/null &
echo $! >/run/writer.pid`

// writeAndCompare writes to a device on user, and reads the data from the logical volumes of n1 and n2.
func writeAndCompare(ctx context.Context, t *testing.T, l *vm.Lab, user *vm.Node, device, volume string) {
	t.Helper()
	want := mustShell(ctx, t, user, "exec 3<>"+device+"; head -c 1M /dev/urandom >/run/data\n"+
		"dd if=/run/data of="+device+" bs=1M oflag=direct conv=nocreat status=none; md5sum </run/data")
	for _, n := range l.Nodes()[:2] {
		got := mustShell(ctx, t, n, fmt.Sprintf("dd if=/dev/vg/%s bs=1M count=1 iflag=direct status=none | md5sum\n"+
			"dmesg | grep -E 'new current UUID: 0{16}|unexpected repl_state' || true", volume))
		if got != want {
			t.Fatalf("%s has %s in %s, but %s wrote %s", n.Name(), got, volume, user.Name(), want)
		}
		if log := n.DaemonLog(ctx, vm.BinarySatellite, 100); strings.Contains(log, "reconnect to") {
			t.Fatalf("DRBD has stalled on %s:\n%s", n.Name(), log)
		}
	}
}
