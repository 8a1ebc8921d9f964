package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

func networkScenarios(drbd []string) []Scenario {
	all := []Scenario{
		{Name: "migration/live", Run: liveMigration},
		{Name: "migration/node-lost", Run: migrationLosesNode},
		{Name: "migration/controller-lost", Run: migrationLosesController},
		{Name: "migration/without-quorum", Run: migrationWithoutQuorum},
		{Name: "migration/link-lost-at-cutover", Run: cutoverLosesLink},
		migrationLosesLink(threeReplicas, upToDate),
		migrationLosesLink(twoReplicasAndClient, diskless),
		{Name: "network/protocol-a", Run: protocolA},
		{Name: "network/two-paths", Run: twoPaths},
		{Name: "network/ipv6", Run: onlyIPv6},
	}
	for i := range all {
		all[i].Modules, all[i].Binaries = drbd, true
	}
	return all
}

// protocolA switches a volume in use to asynchronous replication. Writes must complete before the peers have them,
// and reach the peers later. A peer that takes over after a power failure must have everything that was flushed long
// before, and the former Primary must end up with the same data.
func protocolA(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicas(ctx, t, l)
	primary, peer := l.Node(2), l.Node(3)
	r := c.newRegions(ctx, t, primary)
	noError(t, r.open(ctx, primary))
	r.write(ctx, t, primary, 0)
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--protocol", "A", "--ping-timeout", "300")
	for _, n := range l.Nodes() {
		c.awaitScript(ctx, t, n, "protocol A", `[ $(drbdsetup show vol | grep -c 'protocol[[:space:]]*A') = 2 ]`)
	}
	noError(t, l.Isolate(ctx, 3))
	// With protocol C, this write would wait until DRBD has given up on the peer.
	mustShell(ctx, t, primary, "dd if=/dev/urandom of="+r.device+" bs=4k count=1 seek=2048 oflag=direct status=none\n"+
		"drbdsetup status vol --verbose | grep 'n3 node-id:.* connection:Connected'")
	noError(t, l.Heal(ctx))
	r.write(ctx, t, primary, 1)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.awaitScript(ctx, t, primary, "the peers to catch up",
		"! drbdsetup status vol --statistics --verbose | grep -E '(out-of-sync|ap-in-flight|pending):[1-9]'")
	mustShell(ctx, t, primary, "setsid sh -c 'while dd if=/dev/urandom of="+r.device+
		" bs=64k count=128 seek=256 oflag=direct; do :; done' >/dev/null 2>&1 </dev/null &")
	c.awaitScript(ctx, t, peer, "the arrival of the load",
		"drbdsetup status vol --statistics | grep -E 'written:[0-9]{5}'")
	c.powerCut(ctx, t, primary, func() {
		c.await(ctx, t, "the takeover", func() (bool, string) {
			err := r.open(ctx, peer)
			return err == nil, fmt.Sprint(err)
		})
		r.check(ctx, t, peer)
		r.write(ctx, t, peer, 2)
	})
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	r.close(ctx, t, c, peer)
	r.check(ctx, t, l.Nodes()...)
}

// twoPaths replicates over both networks. It unplugs each of them in turn from the node that writes, and then deletes
// the path that is in use.
func twoPaths(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicasAlone(ctx, t, l)
	writer := l.Node(2)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "interface", "create", n.Name(), "second", n.Addr(vm.NetB))
	}
	c.startLoad(ctx, t, writer, "vol")
	pairs := [][]string{{"n1", "n2"}, {"n1", "n3"}, {"n2", "n3"}}
	for _, pair := range pairs {
		for _, nic := range []string{"default", "second"} {
			c.runCLI(ctx, t, "resource-connection", "path", "create", pair[0], pair[1], "vol", "via-"+nic, nic, nic)
		}
	}
	for _, nets := range [][2]vm.Network{{vm.NetA, vm.NetB}, {vm.NetB, vm.NetA}} {
		c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
		noError(t, l.Unplug(ctx, nets[0], 2))
		c.awaitPath(ctx, t, writer, nets[1])
		c.awaitWrites(ctx, t, writer)
		noError(t, l.Heal(ctx))
	}
	c.awaitOnline(ctx, t)
	for _, pair := range pairs {
		c.runCLI(ctx, t, "resource-connection", "path", "delete", pair[0], pair[1], "vol", "via-default")
	}
	c.awaitPath(ctx, t, writer, vm.NetB)
	c.awaitWrites(ctx, t, writer)
	c.stopLoad(ctx, t, writer)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}

// awaitPath waits until a node replicates to both of its peers over one network.
func (c cluster) awaitPath(ctx context.Context, t *testing.T, n *vm.Node, nw vm.Network) {
	t.Helper()
	c.await(ctx, t, "both connections from "+n.Addr(nw), func() (bool, string) {
		out := mustShell(ctx, t, n, "drbdsetup events2 --now vol")
		others := slices.DeleteFunc(strings.Split(out, "\n"), func(line string) bool {
			return !strings.Contains(line, "local:ipv4:"+n.Addr(nw)+":") || !strings.Contains(line, "established:yes")
		})
		return len(others) == 2 && c.drbdStatus(ctx, t, n)["vol"].disk() == upToDate, out
	})
}

// onlyIPv6 runs the controller's connections, replication and a copy of a snapshot between nodes without IPv4.
func onlyIPv6(ctx context.Context, t *testing.T, l *vm.Lab) {
	const addressScript = `ip address flush dev eth0; ip address flush dev eth1
ip address add fd00:77::${HOSTNAME#n}/64 dev eth0 nodad`
	c := cluster{lab: l}
	shellOnAll(ctx, t, l, addressScript+thinPool)
	c.startDaemons(ctx, t)
	for i, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "create", n.Name(), fmt.Sprintf("fd00:77::%d", i+1))
	}
	c.awaitOnline(ctx, t)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", n.Name(), pool, "vg/pool")
	}
	c.defineResource(ctx, t, "vol", "40M", "drbd,storage")
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	r := c.newRegions(ctx, t, l.Node(2))
	r.write(ctx, t, l.Node(2), 0)
	noError(t, l.Isolate(ctx, 2))
	c.awaitQuorumLoss(ctx, t, l.Node(2))
	c.awaitScript(ctx, t, l.Node(3), "the takeover", "drbdsetup primary vol && drbdsetup secondary vol")
	r.write(ctx, t, l.Node(3), 1)
	noError(t, l.Heal(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	r.check(ctx, t, l.Nodes()...)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-definition", "clone", "vol", "copy", "--target-nodes", "n1")
	c.awaitDisks(ctx, t, "copy", upToDate)
	r.device = c.device(ctx, t, l.Node(1), "copy")
	r.check(ctx, t, l.Node(1))
}
