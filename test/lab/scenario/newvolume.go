package scenario

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// writtenAtOnce returns one of five scenarios that together add 100 volumes under a writer and create 100 resources.
// Each volume is written as soon as its command has returned.
func writtenAtOnce(part int) Scenario {
	const resources, volumes = 4, 5
	run := func(ctx context.Context, t *testing.T, l *vm.Lab) {
		c := bringUpReplicated(ctx, t, l)
		for i := range resources {
			c.addUnderWriter(ctx, t, part*resources+i, volumes)
		}
		for i := range resources * volumes {
			name := "new" + strconv.Itoa(i)
			c.createOnLastNodes(ctx, t, name, 2000+i)
			writeAndCompare(ctx, t, l, l.Node(2+i%2), 2000+i, name+"_00000")
		}
	}
	return Scenario{Name: fmt.Sprint("replicated/written-at-once-", part), Binaries: true, Run: run,
		Modules: []string{"drbd", "drbd_transport_tcp"}}
}

// createOnLastNodes leaves n1, which runs the controller, without a disk.
func (c cluster) createOnLastNodes(ctx context.Context, t *testing.T, name string, minor int) {
	t.Helper()
	c.runCLI(ctx, t, "resource-definition", "create", name)
	c.runCLI(ctx, t, "volume-definition", "create", name, "8M", "--minor", strconv.Itoa(minor))
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", name, "--storage-pool", pool)
}

// addUnderWriter adds volumes to a resource in use. variant selects the Primary, and whether there is an initial sync,
// as for thick and encrypted volumes.
func (c cluster) addUnderWriter(ctx context.Context, t *testing.T, variant, volumes int) {
	name, user, minor := "vol"+strconv.Itoa(variant), c.lab.Node(1+variant%3), 3000+10*variant
	c.createOnLastNodes(ctx, t, name, minor)
	c.runCLI(ctx, t, "resource", "make-available", "n1", name)
	c.runCLI(ctx, t, "resource-definition", "set-property", name, "DrbdOptions/ForceInitialSync",
		strconv.FormatBool(variant%2 == 1))
	mustShell(ctx, t, user, fmt.Sprint("export dev=/dev/drbd", minor, startSlowWriter))
	for number := 1; number <= volumes; number++ {
		c.runCLI(ctx, t, "volume-definition", "create", name, "8M", "--minor", strconv.Itoa(minor+number))
		writeAndCompare(ctx, t, c.lab, user, minor+number, fmt.Sprintf("%s_%05d", name, number))
	}
	mustShell(ctx, t, user, stopScrubWriter)
}

const startSlowWriter = `
touch /run/writing; rm -f /run/rounds; exec 3<>$dev
setsid bash -ec 'while [ -e /run/writing ]; do
	dd if=/dev/urandom of=$dev bs=4k count=4 oflag=direct status=none; sleep 1
done; echo done >/run/rounds' >/run/writer.log 2>&1 </dev/null &
echo $! >/run/writer.pid`

// writeAndCompare writes to a device on user, and reads the data from the logical volumes of n2 and n3.
func writeAndCompare(ctx context.Context, t *testing.T, l *vm.Lab, user *vm.Node, minor int, volume string) {
	t.Helper()
	device := fmt.Sprint("/dev/drbd", minor)
	want := mustShell(ctx, t, user, "exec 3<>"+device+"; head -c 1M /dev/urandom >/run/data\n"+
		"dd if=/run/data of="+device+" bs=1M oflag=direct conv=nocreat status=none; md5sum </run/data")
	for _, n := range l.Nodes()[1:] {
		got := mustShell(ctx, t, n, fmt.Sprintf("dd if=/dev/vg/%s bs=1M count=1 iflag=direct status=none | md5sum\n"+
			"dmesg | grep -E 'new current UUID: 0{16}|unexpected repl_state' || true", volume))
		if got != want {
			t.Fatalf("%s has %s in %s, but %s wrote %s", n.Name(), got, volume, user.Name(), want)
		}
		if log := n.DaemonLog(ctx, vm.BinarySatellite, 100); strings.Contains(log, "reconnect to") {
			t.Fatalf("DRBD has stalled on %s:\n%s", n.Name(), log)
		}
	}
	t.Logf("both disks have what %s wrote to %s", user.Name(), volume)
}
