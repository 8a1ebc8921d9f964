package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// migration is a virtual machine that moves with its disk "vol". Both nodes have the device open.
type migration struct {
	regions
	c              cluster
	source, target *vm.Node
}

// startMigration opens the device on the source, and then on the target as a hypervisor's driver would.
func (c cluster) startMigration(ctx context.Context, t *testing.T, r regions, source, target *vm.Node) migration {
	t.Helper()
	noError(t, r.open(ctx, source))
	r.write(ctx, t, source, 0)
	c.awaitOutput(ctx, t, "InUse", "resource", "list", "-r", "vol", "-n", source.Name())
	c.runCLI(ctx, t, "resource", "make-available", target.Name(), "vol", "--auto-manage-dual-primary")
	noError(t, r.open(ctx, target))
	for _, n := range []*vm.Node{source, target} {
		c.awaitScript(ctx, t, n, "the fencing policy", "drbdsetup show vol | grep resource-and-stonith")
	}
	return migration{r, c, source, target}
}

// end closes the device on one of the two nodes, which must then be unable to open it again.
func (m migration) end(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	m.close(ctx, t, m.c, n)
	m.c.await(ctx, t, "the end of the migration", func() (bool, string) {
		out, err := m.c.client(ctx, "resource", "unmake-available", n.Name(), "vol")
		return err == nil, out
	})
	if _, err := n.Shell(ctx, "dd if=/dev/null of="+m.device+" conv=nocreat,notrunc"); err == nil {
		t.Errorf("%s can still open the device after the migration", n.Name())
	}
}

// liveMigration moves a virtual machine between two disks and then to a diskless node, with a restart of all daemons
// while both nodes have the device open.
func liveMigration(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	r := c.newRegions(ctx, t, l.Node(2))
	for _, nodes := range [][2]int{{2, 3}, {3, 1}} {
		m := c.startMigration(ctx, t, r, l.Node(nodes[0]), l.Node(nodes[1]))
		m.write(ctx, t, m.source, 1)
		m.check(ctx, t, m.target)
		third := l.Node(6 - nodes[0] - nodes[1])
		if r.open(ctx, third) == nil {
			t.Fatalf("%s could open the device as a third node", third.Name())
		}
		if out, err := c.client(ctx, "resource", "unmake-available", m.source.Name(), "vol"); err == nil {
			t.Errorf("the migration was ended while its source has the device open:\n%s", out)
		}
		noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
		for _, n := range l.Nodes() {
			noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
		}
		c.startDaemons(ctx, t)
		c.awaitOnline(ctx, t)
		m.write(ctx, t, m.target, 2)
		m.check(ctx, t, m.source)
		m.end(ctx, t, m.source)
		m.write(ctx, t, m.target, 3)
		m.close(ctx, t, c, m.target)
	}
	r.check(ctx, t, l.Nodes()...)
}

// migrationLosesNode cuts the power of the target during one migration, and of the source during another.
func migrationLosesNode(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	r := c.newRegions(ctx, t, l.Node(2))
	two, three := l.Node(2), l.Node(3)
	for _, nodes := range []struct{ lost, survivor *vm.Node }{{three, two}, {two, three}} {
		m := c.startMigration(ctx, t, r, two, three)
		m.write(ctx, t, nodes.lost, 1)
		c.powerCut(ctx, t, nodes.lost, func() {
			m.write(ctx, t, nodes.survivor, 2)
			m.check(ctx, t, nodes.survivor)
		})
		c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
		c.runCLI(ctx, t, "resource", "unmake-available", nodes.lost.Name(), "vol")
		m.close(ctx, t, c, nodes.survivor)
		r.check(ctx, t, l.Nodes()...)
	}
}

// migrationLosesController stops the controller, and then cuts the power of the source during two migrations. In the
// first, the target must continue. In the second, the link has failed before and the source has written alone, so
// the target must not.
func migrationLosesController(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	r := c.newRegions(ctx, t, l.Node(2))
	restartController := func() { noError(t, l.StartController(ctx)) }
	m := c.startMigration(ctx, t, r, l.Node(2), l.Node(3))
	noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
	c.powerCut(ctx, t, m.source, func() {
		m.write(ctx, t, m.target, 1)
		m.check(ctx, t, m.target)
		restartController()
	})
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.runCLI(ctx, t, "resource", "unmake-available", m.source.Name(), "vol")
	m.close(ctx, t, c, m.target)

	m = c.startMigration(ctx, t, r, l.Node(2), l.Node(3))
	noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
	noError(t, l.Partition(ctx, 2, 3))
	m.write(ctx, t, m.source, 1)
	c.powerCut(ctx, t, m.source, func() {
		restartController()
		c.awaitScript(ctx, t, m.target, "the demotion", "drbdsetup status vol | grep '^ *disk:Outdated'")
		m.close(ctx, t, c, m.target)
		noError(t, l.Heal(ctx))
	})
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	// The diskless node has last seen the target's generation, and accepts no disk until it has been repaired.
	c.awaitScript(ctx, t, l.Node(1), "the repair", "drbdsetup status vol | grep peer-disk:UpToDate")
	r.check(ctx, t, l.Nodes()...)
}

// migrationWithoutQuorum has only two nodes, so the target cannot tell a failed link from a failed source. It must
// give up its role in both cases. The source continues in the first, and the target opens the device again in the
// second. Neither may end in a split brain.
func migrationWithoutQuorum(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "node", "set-property", "n1", "AutoplaceTarget", "false")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "16M")
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	r, source, target := c.newRegions(ctx, t, l.Node(2)), l.Node(2), l.Node(3)
	closeAfterDemotion := func() {
		c.awaitScript(ctx, t, target, "the demotion",
			"drbdsetup status vol --verbose | grep 'role:Secondary suspended:no'")
		if r.read(ctx, t, target, 0, 10) != "" {
			t.Error("the target reads data that may be old")
		}
		r.close(ctx, t, c, target)
	}
	c.startMigration(ctx, t, r, source, target)
	noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
	noError(t, l.Partition(ctx, 2, 3))
	r.write(ctx, t, source, 1)
	closeAfterDemotion()
	noError(t, l.Heal(ctx))
	noError(t, l.StartController(ctx))
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	r.close(ctx, t, c, source)
	r.check(ctx, t, source, target)

	c.startMigration(ctx, t, r, source, target)
	c.powerCut(ctx, t, source, func() {
		closeAfterDemotion()
		noError(t, r.open(ctx, target))
		r.check(ctx, t, target)
		r.write(ctx, t, target, 2)
	})
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	r.close(ctx, t, c, target)
	r.check(ctx, t, source, target)
}

// migrationLosesLink cuts only the link between the two Primaries, so that both still reach the third node. The
// source keeps writing, and the virtual machine may continue on the target at any time. The target must therefore
// never read data that is older than a write that the source has acknowledged.
func migrationLosesLink(setUp func(context.Context, *testing.T, *vm.Lab) cluster, third string) Scenario {
	run := func(ctx context.Context, t *testing.T, l *vm.Lab) {
		c := setUp(ctx, t, l)
		m := c.startMigration(ctx, t, c.newRegions(ctx, t, l.Node(2)), l.Node(2), l.Node(3))
		m.write(ctx, t, m.source, 1)
		noError(t, l.Partition(ctx, 2, 3))
		const timeoutSeconds = 60
		isAcknowledged := m.tryWrite(ctx, t, m.source, 1, timeoutSeconds)
		got := m.read(ctx, t, m.target, 1, timeoutSeconds/4)
		for _, n := range l.Nodes() {
			t.Log(mustShell(ctx, t, n, "drbdsetup status vol --verbose"))
		}
		if role := mustShell(ctx, t, m.target, "drbdsetup role vol"); role != "Secondary" {
			t.Errorf("the target is %s", role)
		}
		if !isAcknowledged {
			t.Error("the source cannot write, although only the link to the target has failed")
		} else if got != "" && got != m.sums[1] {
			t.Error("the target reads old data")
		}
		noError(t, l.Heal(ctx))
		m.end(ctx, t, m.target)
		c.awaitDisks(ctx, t, "vol", third, upToDate, upToDate)
		m.write(ctx, t, m.source, 2)
		m.close(ctx, t, c, m.source)
		m.check(ctx, t, l.Nodes()...)
	}
	return Scenario{Name: "migration/link-lost-beside-" + third, Run: run}
}

// cutoverLosesLink closes the device on the source before DRBD has noticed that its link to the target is cut. The
// virtual machine runs on the target by then, and must be able to continue.
func cutoverLosesLink(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	m := c.startMigration(ctx, t, c.newRegions(ctx, t, l.Node(2)), l.Node(2), l.Node(3))
	m.write(ctx, t, m.source, 1)
	noError(t, l.Partition(ctx, 2, 3))
	m.close(ctx, t, c, m.source)
	m.write(ctx, t, m.target, 2)
	m.check(ctx, t, m.target)
	noError(t, l.Heal(ctx))
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	m.close(ctx, t, c, m.target)
	m.check(ctx, t, l.Nodes()...)
}
