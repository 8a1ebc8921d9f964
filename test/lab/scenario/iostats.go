package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// delayedPool creates the thin pool on a device-mapper device, whose table setDelay replaces.
const (
	delayedPool = `disk=/dev/disk/by-id/virtio-$(hostname)-data1
dmsetup create delayed --table "0 $(( $(blockdev --getsz $disk) - 8192 )) delay $disk 8192 0"
vgcreate -qq vg /dev/mapper/delayed; lvcreate -qq --type thin-pool -L 256M -n pool vg`
	setDelay = `dmsetup table delayed | sed 's/ [0-9]*$/ %d/' | dmsetup load delayed; dmsetup resume delayed`
)

// findLatencySource slows down a Secondary's disk and then the network, under a writer on the Primary.
func findLatencySource(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := cluster{lab: l}
	shellOnAll(ctx, t, l, delayedPool)
	c.startDaemons(ctx, t)
	c.register(ctx, t)
	c.runCLI(ctx, t, "resource-group", "create", twoReplicaGroup, "--place-count", "2", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "16M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	_, err := l.Node(1).Daemon(ctx, "writer", nil, "sh", "-c",
		"while dd if=/dev/urandom of="+c.device(ctx, t, l.Node(1), "vol")+" bs=4k count=1000 oflag=direct; do :; done")
	noError(t, err)
	await := func(want string) {
		c.await(ctx, t, want, func() (bool, string) {
			var stats v1.IOStats
			out := c.runCLI(ctx, t, "-m", "top")
			noError(t, json.Unmarshal([]byte(out), &stats))
			if len(stats.Resources) == 0 || stats.Resources[0].Replication == nil {
				return false, out
			}
			r := stats.Resources[0]
			isNamed := r.LatencySource.String() == want && r.Application.WriteLatencyMS > 90
			return isNamed && math.Abs(r.Replication.SentBytes/r.Application.WriteBytes-1) < 0.2, out
		})
		t.Log(c.runCLI(ctx, t, "top"), c.runCLI(ctx, t, "top", "--view", "disks"))
	}
	mustShell(ctx, t, l.Node(2), fmt.Sprintf(setDelay, 100))
	await("disk on n2")
	mustShell(ctx, t, l.Node(2), fmt.Sprintf(setDelay, 0)+`
tc qdisc add dev $(ip -o route get `+l.Node(1).Addr(vm.NetA)+` | cut -d' ' -f3) root netem delay 100ms`)
	await("network")
	mustShell(ctx, t, l.Node(2), `tc qdisc del dev $(ip -o route get `+l.Node(1).Addr(vm.NetA)+` | cut -d' ' -f3) root`)
	c.checkStallAndEvents(ctx, t)
}

// checkStallAndEvents lets the Primary's disk hang, suspends its I/O, and then resyncs the Secondary.
func (c cluster) checkStallAndEvents(ctx context.Context, t *testing.T) {
	await := func(command, text string, isPresent bool) {
		c.await(ctx, t, fmt.Sprintf("%q in %s: %t", text, command, isPresent), func() (bool, string) {
			// The exit code of status is not 0 while there are alerts.
			out := mustShell(ctx, t, c.lab.Node(1), vm.BinaryClient+" -m "+command+" || true")
			return json.Valid([]byte(out)) && strings.Contains(out, text) == isPresent, out
		})
	}
	mustShell(ctx, t, c.lab.Node(1), "dmsetup suspend --nolockfs delayed")
	await("status", "wait for the disk on n1", true)
	await("event list", "vol: I/O is stalled on n1", true)
	mustShell(ctx, t, c.lab.Node(1), "dmsetup resume delayed")
	await("status", "I/O is stalled", false)
	await("event list", "Resolved: vol: I/O is stalled on n1", true)
	mustShell(ctx, t, c.lab.Node(1), "drbdadm suspend-io vol")
	await("top", "DRBD has suspended I/O on n1", true)
	mustShell(ctx, t, c.lab.Node(1), "drbdadm resume-io vol")
	await("top", "DRBD has suspended", false)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	mustShell(ctx, t, c.lab.Node(2), "drbdadm invalidate vol")
	await("event list", "The resync of vol to n2 finished", true)
	t.Log(c.runCLI(ctx, t, "event", "list"))
}
