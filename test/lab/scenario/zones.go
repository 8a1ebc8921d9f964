package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// zoneFailure checks the predictions for 1+1+1 and 1+1+witness, with and without a client, by cutting the power of
// the client's zone. n1 is the witness, n2 is in zone B, and n3 and the client n4 are in zone A.
func zoneFailure(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpZones(ctx, t, l)
	sums := map[string]string{}
	for name, nodes := range map[string][]string{"three": {"n1", "n2", "n3"}, "three-client": {"n1", "n2", "n3"},
		"pair": {"n2", "n3"}, "pair-client": {"n2", "n3"}} {
		c.createZonal(ctx, t, name, nodes...)
		writer := l.Node(3)
		if strings.HasSuffix(name, "-client") {
			writer = l.Node(4)
			c.runCLI(ctx, t, "resource", "make-available", "n4", name)
		}
		sums[name] = c.writeAndHold(ctx, t, writer, name)
	}
	c.awaitOutput(ctx, t, "any one zone (4 resources)", "status")
	c.awaitOutput(ctx, t, "0 of 4 affected resources would stop", "explain", "failure", "--zone", "A")
	c.awaitOutput(ctx, t, "4 of 4 affected resources would stop", "explain", "failure", "--zone", "A", "C")
	l.Node(3).PowerOff()
	l.Node(4).PowerOff()
	for name, sum := range sums {
		c.takeOver(ctx, t, l.Node(2), name, sum)
	}
	// A platform detaches the lost client. DRBD counts a peer that is no longer configured as a missing voter.
	c.outputOf(ctx, "resource", "delete", "n4", "pair-client", "--async")
	c.awaitNoPeer(ctx, t, l.Node(2), "pair-client", "n4")
	mustShell(ctx, t, l.Node(2), "drbdsetup secondary pair-client")
	c.takeOver(ctx, t, l.Node(2), "pair-client", sums["pair-client"])
}

func (c cluster) awaitNoPeer(ctx context.Context, t *testing.T, n *vm.Node, resource, peer string) {
	t.Helper()
	c.await(ctx, t, "the removal of the connection to "+peer, func() (bool, string) {
		out, err := n.Shell(ctx, "drbdsetup status "+resource)
		return err == nil && !strings.Contains(out, peer), out
	})
}

// disklessVotes splits two disks and two diskless voters in half, which leaves no side with quorum. It then evicts one
// voter, after which the other must break a tie alone.
func disklessVotes(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "16M", "--definition-only")
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	for _, node := range []string{"n1", "n4"} {
		c.runCLI(ctx, t, "resource", "make-available", node, "vol")
	}
	sum := c.writeAndHold(ctx, t, l.Node(4), "vol")
	mustShell(ctx, t, l.Node(4), "drbdsetup secondary vol")
	c.awaitOutput(ctx, t, "one node (1 resource)", "status")
	setPartition(ctx, t, l, "add")
	c.awaitQuorumLoss(ctx, t, l.Node(1))
	c.awaitQuorumLoss(ctx, t, l.Node(4))
	setPartition(ctx, t, l, "del")
	c.awaitOutput(ctx, t, "one node (1 resource)", "status")

	c.runCLI(ctx, t, "node", "set-property", "n4", "DrbdOptions/AutoEvictAfterTime", "1")
	l.Node(4).PowerOff()
	c.awaitOutput(ctx, t, "EVICTED", "node", "list")
	c.awaitNoPeer(ctx, t, l.Node(2), "vol", "n4")
	c.awaitOutput(ctx, t, "one node (1 resource)", "status")
	l.Node(3).PowerOff()
	c.takeOver(ctx, t, l.Node(2), "vol", sum)
}

// setPartition adds or deletes the routes that separate n3 and n4 from n1 and n2.
func setPartition(ctx context.Context, t *testing.T, l *vm.Lab, verb string) {
	t.Helper()
	for _, node := range []int{3, 4} {
		for _, peer := range []int{1, 2} {
			mustShell(ctx, t, l.Node(node), "ip route "+verb+" blackhole "+l.Node(peer).Addr(vm.NetA))
		}
	}
}

func (c cluster) awaitQuorumLoss(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	c.await(ctx, t, n.Name()+" to lose quorum", func() (bool, string) {
		out, _ := n.Shell(ctx, "drbdsetup status vol --verbose")
		return strings.Contains(out, "quorum:no"), out
	})
}

// zonePartition cuts a zone with a disk and a client off. The client must not go on without the witness, even
// though it notices the partition while its disk still has quorum.
func zonePartition(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpZones(ctx, t, l)
	c.createZonal(ctx, t, "vol", "n2", "n3")
	c.runCLI(ctx, t, "resource", "make-available", "n4", "vol")
	sum := c.writeAndHold(ctx, t, l.Node(4), "vol")
	c.awaitOutput(ctx, t, "any one zone (1 resource)", "status")
	// Holdfast would make the client outlast a timeout that it knows of.
	c.awaitScript(ctx, t, l.Node(3), "the longer ping timeout", "drbdsetup show vol | grep 'ping-timeout.*45;'")
	mustShell(ctx, t, l.Node(3), `drbdsetup events2 --now vol | sed -n 's/^exists connection.*peer-node-id:\([0-9]*\).*/\1/p' |
		xargs -I ID drbdsetup net-options vol ID --ping-timeout=200`)
	setPartition(ctx, t, l, "add")
	c.awaitQuorumLoss(ctx, t, l.Node(4))
	l.Node(3).PowerOff()
	l.Node(4).PowerOff()
	c.takeOver(ctx, t, l.Node(2), "vol", sum)
}

// writeInCutOffZone writes on a client just after its zone was cut off. The majority will go on without these writes,
// so none may be acknowledged. Whether the client or its disk notices first is a matter of chance for each resource.
// The zone still receives packets, which is the harder case: it also sees the majority close the connections.
// Some resources have DRBD's own ping options, or a slow connection between their disks.
func writeInCutOffZone(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, client := bringUpZones(ctx, t, l), l.Node(4)
	sums := map[string]string{}
	var writes strings.Builder
	for i := range 8 {
		name := fmt.Sprint("vol", i)
		c.createZonal(ctx, t, name, "n2", "n3")
		switch i % 4 {
		case 1:
			c.runCLI(ctx, t, "resource-definition", "drbd-options", name, "--ping-int", "10", "--ping-timeout", "5")
		case 2:
			c.runCLI(ctx, t, "resource-connection", "drbd-peer-options", "n2", "n3", name, "--ping-timeout", "150")
			c.runCLI(ctx, t, "resource-connection", "drbd-peer-options", "n1", "n3", name, "--ping-timeout", "150")
		}
		c.runCLI(ctx, t, "resource", "make-available", "n4", name)
		sums[name] = c.writeAndHold(ctx, t, client, name)
		fmt.Fprintf(&writes, "(dd if=/dev/zero of=%s bs=4k count=1 oflag=direct && echo %s >>/run/acknowledged) "+
			"&>/dev/null &\n", c.device(ctx, t, client, name), name)
	}
	c.awaitOutput(ctx, t, "any one zone (8 resources)", "status")
	// The disk is cut off last, which favors the client.
	const cutOff = "for a in %s %s; do ip route add blackhole $a; done"
	for _, n := range []*vm.Node{client, l.Node(3)} {
		mustShell(ctx, t, n, fmt.Sprintf(cutOff, l.Node(1).Addr(vm.NetA), l.Node(2).Addr(vm.NetA)))
	}
	mustShell(ctx, t, client, ": >/run/acknowledged\n"+writes.String())
	c.await(ctx, t, "the client to give up the other zones and its quorum", func() (bool, string) {
		out, _ := client.Shell(ctx, "drbdsetup events2 --now")
		return strings.Count(out, "quorum:no") >= len(sums) && !strings.Contains(out, "n2 connection:Connected"), out
	})
	if acknowledged := strings.Fields(mustShell(ctx, t, client, "cat /run/acknowledged")); len(acknowledged) > 0 {
		const log = "dmesg | sed -n '/PingAck/,$p'"
		t.Fatalf("writes to %v were acknowledged in the minority\nclient:\n%s\ndisk:\n%s", acknowledged,
			mustShell(ctx, t, client, log), mustShell(ctx, t, l.Node(3), log))
	}
	l.Node(3).PowerOff()
	client.PowerOff()
	for name, sum := range sums {
		c.takeOver(ctx, t, l.Node(2), name, sum)
	}
}

func bringUpZones(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := bringUp(ctx, t, l)
	for node, zone := range map[string]string{"n1": "C", "n2": "B", "n3": "A", "n4": "A"} {
		c.runCLI(ctx, t, "node", "set-property", node, "Aux/zone", zone)
	}
	c.runCLI(ctx, t, "resource-group", "create", "zonal", "--place-count", "2", "--replicas-on-different", "zone")
	return c
}

func (c cluster) createZonal(ctx context.Context, t *testing.T, name string, nodes ...string) {
	t.Helper()
	c.runCLI(ctx, t, "resource-group", "spawn-resources", "zonal", name, "16M", "--definition-only")
	c.runCLI(ctx, t, slices.Concat([]string{"resource", "create"}, nodes, []string{name, "--storage-pool", pool})...)
}

// writeAndHold fills a resource with random data, leaves the node Primary, and returns the checksum.
func (c cluster) writeAndHold(ctx context.Context, t *testing.T, n *vm.Node, resource string) string {
	t.Helper()
	device := c.device(ctx, t, n, resource)
	mustShell(ctx, t, n, "drbdsetup primary "+resource+" && dd if=/dev/urandom bs=1M count=16 iflag=fullblock "+
		"oflag=direct conv=fsync status=none of="+device)
	return deviceChecksum(ctx, t, n, device)
}

// takeOver promotes a resource as a cluster manager would, checks its data, and writes to it.
func (c cluster) takeOver(ctx context.Context, t *testing.T, n *vm.Node, resource, want string) {
	t.Helper()
	c.await(ctx, t, "the promotion of "+resource+" on "+n.Name(), func() (bool, string) {
		out, err := n.Shell(ctx, "drbdsetup primary "+resource+" || { drbdsetup status --verbose; false; }")
		return err == nil, fmt.Sprint(out, err)
	})
	device := c.device(ctx, t, n, resource)
	if got := deviceChecksum(ctx, t, n, device); got != want {
		t.Errorf("%s on %s has the checksum %s, want %s", resource, n.Name(), got, want)
	}
	mustShell(ctx, t, n, "timeout 60 dd if="+device+" of="+device+" bs=64k count=1 oflag=direct status=none")
}

// twoNodes starts the node with the older data first. Neither it nor a client may use it until its peer is back.
func twoNodes(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "node", "set-property", "n1", "AutoplaceTarget", "false")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "16M")
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	older, newer := l.Node(3), l.Node(2)
	start := func(n *vm.Node) {
		noError(t, n.PowerOn(ctx))
		noError(t, n.StartSatellite(ctx))
		c.await(ctx, t, "the disk of "+n.Name(), func() (bool, string) {
			disk := c.drbdStatus(ctx, t, n)["vol"].disk()
			return strings.HasPrefix(disk, upToDate), disk
		})
	}
	c.writeAndHold(ctx, t, newer, "vol")
	older.PowerOff()
	sum := c.writeAndHold(ctx, t, newer, "vol")
	newer.PowerOff()
	start(newer)
	c.takeOver(ctx, t, newer, "vol", sum)
	newer.PowerOff()
	start(older)
	device := c.device(ctx, t, older, "vol")
	checkWriteFails(ctx, t, older, device)
	if _, err := older.Shell(ctx, "head -c 4K "+device+" >/dev/null"); err == nil {
		t.Error("the stale disk can be read before its peer has connected")
	}
	c.outputOf(ctx, "resource", "create", "n1", "vol", "--drbd-client", "--async")
	c.await(ctx, t, "the client to connect", func() (bool, string) {
		out, _ := l.Node(1).Shell(ctx, "drbdsetup status vol")
		return strings.Contains(out, "peer-disk:UpToDate"), out
	})
	checkWriteFails(ctx, t, l.Node(1), c.device(ctx, t, l.Node(1), "vol"))
	start(newer)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.await(ctx, t, "quorum to be off again", func() (bool, string) {
		out, _ := older.Shell(ctx, "drbdsetup show vol")
		return !strings.Contains(out, "majority"), out
	})
	newer.PowerOff()
	c.takeOver(ctx, t, older, "vol", sum)
	mustShell(ctx, t, older, "drbdsetup secondary vol")
	c.takeOver(ctx, t, l.Node(1), "vol", sum)
}

// failureBeforeAddition adds a replica in the second after a power failure, before anything has noticed it. The
// failed node is then evicted automatically, and another resource gets its replacement.
func failureBeforeAddition(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "node", "set-property", "n4", "AutoplaceTarget", "false") // keeps the tiebreakers on n1
	for _, name := range []string{"vol", "other"} {
		c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, name, "40M", "--definition-only")
		c.runCLI(ctx, t, "resource", "create", "n2", "n3", name, "--storage-pool", pool)
		c.awaitDisks(ctx, t, name, diskless, upToDate, upToDate, "")
	}
	c.runCLI(ctx, t, "node", "set-property", "n4", "AutoplaceTarget", "true")
	sum := c.writeAndHold(ctx, t, l.Node(2), "other")
	c.runCLI(ctx, t, "node", "set-property", "n3", "DrbdOptions/AutoEvictAfterTime", "1")
	c.startLoad(ctx, t, l.Node(2), "vol")
	l.Node(3).PowerOff()
	c.outputOf(ctx, "resource", "create", "n4", "vol", "--storage-pool", pool, "--async")
	c.await(ctx, t, "the new replica", func() (bool, string) {
		disk := c.drbdStatus(ctx, t, l.Node(4))["vol"].disk()
		return strings.HasPrefix(disk, upToDate), disk
	})
	c.awaitWrites(ctx, t, l.Node(2))
	// DRBD notices the failure after 10 s. A longer pause means that only the eviction has restored quorum.
	if pause := parseInt(t, mustShell(ctx, t, l.Node(2), "cut -d' ' -f2 /run/load-count")); pause > 45000 {
		t.Errorf("writes have paused for %d ms", pause)
	}
	c.awaitOutput(ctx, t, "EVICTED", "node", "list")
	c.awaitListed(ctx, t, "other", 2)
	c.awaitWrites(ctx, t, l.Node(2))
	c.stopLoad(ctx, t, l.Node(2))
	c.verifyLoad(ctx, t, l.Node(4), "vol")
	mustShell(ctx, t, l.Node(2), "drbdsetup secondary other")
	for _, n := range []*vm.Node{l.Node(1), l.Node(4)} {
		if strings.HasPrefix(c.drbdStatus(ctx, t, n)["other"].disk(), upToDate) {
			c.takeOver(ctx, t, n, "other", sum)
			return
		}
	}
	t.Error("the evicted replica has not been replaced")
}

func zoneScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "failures/zone", Nodes: 4, Modules: drbd, Binaries: true, Run: zoneFailure},
		{Name: "failures/zone-partition", Nodes: 4, Modules: drbd, Binaries: true, Run: zonePartition},
		{Name: "failures/write-in-cut-off-zone", Nodes: 4, Modules: drbd, Binaries: true, Run: writeInCutOffZone},
		{Name: "failures/stale-client", Modules: drbd, Binaries: true, Run: staleClient},
		{Name: "failures/busy-client", Nodes: 4, Modules: drbd, Binaries: true, Run: busyClient},
		{Name: "failures/patient-client", Nodes: 4, Modules: drbd, Binaries: true, Run: patientClient},
		{Name: "failures/retuned-client", Nodes: 4, Modules: drbd, Binaries: true, Run: retunedClient},
		{Name: "failures/zone-returns", Nodes: 4, Modules: drbd, Binaries: true, Run: zoneReturns},
		{Name: "failures/diskless-votes", Nodes: 4, Modules: drbd, Binaries: true, Run: disklessVotes},
		{Name: "failures/resync-under-client", Modules: drbd, Binaries: true, Run: resyncUnderClient},
		{Name: "failures/resync-by-hand", Modules: drbd, Binaries: true, Run: resyncByHand},
		{Name: "failures/two-nodes", Modules: drbd, Binaries: true, Run: twoNodes},
		{Name: "failures/addition-and-eviction", Nodes: 4, Modules: drbd, Binaries: true, Run: failureBeforeAddition},
	}
}
