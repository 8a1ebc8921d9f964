package scenario

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// secondSite runs a cluster on each of two VMs, and follows the guide to fail over and back. It checks the data after
// each step, and on the network that only the first shipment is full.
func secondSite(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, main, second := cluster{lab: l}, l.Node(1), l.Node(2)
	g := openGuide(t, "howto/second-site.md", "*/15 * * * *", "0 4 1 1 *") // the scenario decides when to ship
	connectSites(ctx, t, l, g)
	mustShell(ctx, t, main, "holdfast resource-group spawn-resources production db 16M\n"+fillVolume)
	g.run(ctx, main, "schedule create")
	c.shipAndMeasure(ctx, t, main, g.script("--download-only"), false)
	want := mustShell(ctx, t, main, changeOneMiB+sumVolume)
	c.shipAndMeasure(ctx, t, main, g.script("--download-only"), true)
	mustShell(ctx, t, main, changeOneMiB) // lost in the failover
	failOver := func() {
		newest := mustShell(ctx, t, second, `holdfast -m snapshot list -r db |
jq -r '[..|objects|select(.props.SequenceNumber)]|max_by(.props.SequenceNumber|tonumber).name'`)
		t.Log(mustShell(ctx, t, second, strings.Replace(g.script("resource restore"), "SNAPSHOT", newest, 1)))
		checkSum(t, "after the failover", mustShell(ctx, t, second, sumVolume), want)
	}
	failOver()
	g.run(ctx, main, "schedule disable")
	for range 2 {
		want = mustShell(ctx, t, second, changeOneMiB+sumVolume)
		c.shipAndMeasure(ctx, t, second, g.script("--force-restore"), true)
		checkSum(t, "after the failback", mustShell(ctx, t, main, sumVolume), want)
	}
	g.run(ctx, main, "AllowForceRestore false")
	g.run(ctx, second, "truncate")
	want = mustShell(ctx, t, main, changeOneMiB+sumVolume)
	c.shipAndMeasure(ctx, t, main, g.script("--download-only"), true)
	failOver()
}

// Scripts for the volume of 16 MiB.
const (
	fillVolume   = "dd if=/dev/urandom of=/dev/drbd1000 bs=1M count=16 oflag=direct status=none\n"
	changeOneMiB = "dd if=/dev/urandom of=/dev/drbd1000 bs=1M count=1 seek=$((RANDOM%16)) oflag=direct status=none\n"
	sumVolume    = "dd if=/dev/drbd1000 bs=1M count=16 iflag=direct status=none | sha256sum"
)

// connectSites starts both clusters, and gives each a remote for the other.
func connectSites(ctx context.Context, t *testing.T, l *vm.Lab, g guide) {
	t.Helper()
	shellOnAll(ctx, t, l, thinPool)
	noError(t, l.StartSatellites(ctx))
	noError(t, l.Each(ctx, func(ctx context.Context, n *vm.Node) error { return n.StartController(ctx) }))
	shellOnAll(ctx, t, l, `holdfast node create $HOSTNAME 10.77.0.${HOSTNAME#n}
holdfast storage-pool create lvmthin $HOSTNAME data vg/pool
holdfast resource-group create production --place-count 1
holdfast volume-group create production
holdfast encryption create-passphrase -p passphrase
holdfast controller set-property Snapshot/MaxPause 60`)
	for i, n := range l.Nodes() {
		other := l.Node(2 - i)
		warning := mustShell(ctx, t, n, "holdfast remote create linstor other https://"+other.Addr(vm.NetA)+
			":3371 --token "+lastLine(g.run(ctx, other, "from-other-site"))+" 2>&1")
		mustShell(ctx, t, n, "holdfast remote modify linstor other "+confirmation.FindString(warning))
	}
}

// shipAndMeasure runs a shipment of the 16 MiB volume, and checks how much its sender has transmitted.
func (c cluster) shipAndMeasure(ctx context.Context, t *testing.T, from *vm.Node, script string, isIncremental bool) {
	t.Helper()
	sentMiB := func() int {
		bytes, err := strconv.Atoi(mustRun(ctx, t, from, "cat", "/sys/class/net/eth0/statistics/tx_bytes"))
		noError(t, err)
		return bytes >> 20
	}
	before := sentMiB()
	t.Log(mustShell(ctx, t, from, script))
	c.awaitScript(ctx, t, from, "the end of the shipment",
		`holdfast -m operation list |
jq -e '[..|objects|select(.kind=="backup" and .state=="running")]==[]'`)
	t.Log(mustShell(ctx, t, from, "holdfast backup list other"))
	if sent := sentMiB() - before; isIncremental != (sent < 4) {
		t.Errorf("%s has sent %d MiB; incremental: %t", from.Name(), sent, isIncremental)
	}
}
