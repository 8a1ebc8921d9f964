package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// replicaAddedSatelliteDown adds a replica while another node's satellite is down but its DRBD is still
// running. Writes on that node would not reach the new replica, so the new replica must wait until that node
// has been reconfigured.
func replicaAddedSatelliteDown(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, "")
	c.awaitListed(ctx, t, "vol", 2)
	c.await(ctx, t, "the controller to report the connection", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list", "-r", "vol")
		return strings.Count(out, " Ok ") == 2, out
	})

	noError(t, l.Node(2).KillDaemon(ctx, vm.BinarySatellite))
	created := make(chan error, 1)
	go func() {
		_, err := l.Node(1).Run(ctx, vm.BinaryClient, "resource", "create", "n3", "vol", "--storage-pool", pool)
		created <- err
	}()
	c.awaitExplained(ctx, t, "the replica is waiting for node 'n2'")
	dev := c.device(ctx, t, l.Node(2), "vol")
	want := overwrite(ctx, t, l.Node(2), dev)
	c.awaitDisks(ctx, t, "vol", upToDate+" Connecting", upToDate, "")
	if len(created) > 0 {
		t.Fatalf("the creation ended before its device existed: %v", <-created)
	}

	noError(t, l.Node(2).StartSatellite(ctx))
	noError(t, <-created)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 2, 3)
}

// replicaAddedNodeIsolated adds a replica while a node is isolated. That node's DRBD returns before its
// satellite, with a configuration that omits the new replica. Its peers must refuse to connect to it, which
// keeps it unusable, until its satellite has reconfigured it.
func replicaAddedNodeIsolated(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	c.awaitListed(ctx, t, "vol", 2)
	dev := c.device(ctx, t, l.Node(1), "vol")

	noError(t, l.Isolate(ctx, 2))
	noError(t, l.Node(2).KillDaemon(ctx, vm.BinarySatellite))
	c.await(ctx, t, "n2 to be offline", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "node", "list")
		return strings.Contains(out, "OFFLINE"), out
	})
	c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--storage-pool", pool, "--async")
	c.awaitExplained(ctx, t, "is isolated from node 'n2'")
	c.await(ctx, t, "the new replica", func() (bool, string) {
		r := c.drbdStatus(ctx, t, l.Node(3))["vol"]
		return len(r.Devices) == 1 && r.Devices[0].Disk == upToDate, fmt.Sprint(r)
	})
	want := overwrite(ctx, t, l.Node(1), dev)
	noError(t, l.Heal(ctx))
	mustShell(ctx, t, l.Node(2), "ping -c 1 -W 20 "+l.Node(1).Addr(vm.NetA))
	checkWriteFails(ctx, t, l.Node(2), dev)

	noError(t, l.Node(2).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 2, 3)
}

// awaitExplained waits until the output of `holdfast explain` for the resource "vol" contains text.
func (c cluster) awaitExplained(ctx context.Context, t *testing.T, text string) {
	t.Helper()
	c.await(ctx, t, "the explanation '"+text+"'", func() (bool, string) {
		out := c.runCLI(ctx, t, "-m", "explain", "resource", "vol")
		return strings.Contains(out, text), out
	})
}

// replicasAddedUnderQuorum enables quorum on a single-replica volume and adds replicas during writes. A
// replica that does not exist yet must not count toward quorum and stop the writer.
func replicasAddedUnderQuorum(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "100M")
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, "", "")
	c.awaitListed(ctx, t, "vol", 1)
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "--quorum", "majority", "--on-no-quorum", "io-error", "vol")
	c.startLoad(ctx, t, l.Node(1), "vol")
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	c.awaitWrites(ctx, t, l.Node(1))
	c.runCLI(ctx, t, "resource", "create", "n3", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.awaitWrites(ctx, t, l.Node(1))
	c.stopLoad(ctx, t, l.Node(1))
	if out := mustShell(ctx, t, l.Node(1), "dmesg | grep 'quorum( yes -> no )' || true"); out != "" {
		t.Errorf("quorum was lost while replicas were added:\n%s", out)
	}
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}

// soleDiskGetsPeers adds two replicas to a single disk during writes. Quorum is turned on while they have no disks yet,
// which must not interrupt the writes.
func soleDiskGetsPeers(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "100M")
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, "", "")
	c.awaitListed(ctx, t, "vol", 1)
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "--on-no-quorum", "io-error", "vol")
	c.startLoad(ctx, t, l.Node(1), "vol")
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.awaitWrites(ctx, t, l.Node(1))
	c.stopLoad(ctx, t, l.Node(1))
	if out := mustShell(ctx, t, l.Node(1), "dmesg | grep 'quorum( yes -> no )' || true"); out != "" {
		t.Errorf("quorum was lost while replicas were added:\n%s", out)
	}
	for _, n := range l.Nodes() {
		mustShell(ctx, t, n, "drbdsetup show vol | grep 'quorum.*majority'")
		c.verifyLoad(ctx, t, n, "vol")
	}
}
