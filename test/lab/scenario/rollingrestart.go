package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// startRollingRestart runs the command in the background. Its --exec only names the node that the test has to reboot.
const startRollingRestart = `touch /run/restart-node /run/restart.log
cat >/run/restart.sh <<'END'
holdfast cluster rolling-restart --nodes n2 n3 --exec 'echo $HOLDFAST_NODE >/run/restart-node'
echo "exit code $?"
END
setsid bash /run/restart.sh >/run/restart.log 2>&1 </dev/null &`

// rollingRestart cuts the power of two nodes in turn while the third writes. If the second went down before the
// first was back, the writer would lose quorum. The node of the controller and the CLI follows last.
func rollingRestart(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	one := l.Node(1)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "pair", "16M")
	c.awaitOutput(ctx, t, "2/2 healthy", "status")
	c.startLoad(ctx, t, one, "vol")
	mustShell(ctx, t, one, startRollingRestart)
	awaitFile := func(path, want string) {
		c.await(ctx, t, want+" in "+path, func() (bool, string) {
			return strings.Contains(mustRun(ctx, t, one, "cat", path), want),
				mustRun(ctx, t, one, "cat", "/run/restart.log")
		})
	}
	for _, n := range l.Nodes()[1:] {
		awaitFile("/run/restart-node", n.Name())
		if out := mustRun(ctx, t, one, "drbdsetup", "status", "vol"); strings.Count(out, upToDate) != 3 {
			t.Fatalf("%s is restarted before the resync has finished:\n%s", n.Name(), out)
		}
		n.PowerOff()
		c.awaitWrites(ctx, t, one)
		t.Log(c.outputOf(ctx, "status"))
		noError(t, n.PowerOn(ctx))
		noError(t, n.StartSatellite(ctx))
	}
	awaitFile("/run/restart.log", "exit code 0")
	t.Log(mustRun(ctx, t, one, "cat", "/run/restart.log"))
	c.stopLoad(ctx, t, one)
	c.verifyLoad(ctx, t, l.Node(3), "vol")

	mustShell(ctx, t, l.Node(2), "mount "+c.device(ctx, t, l.Node(2), "vol")+" /mnt"+loadScript)
	c.runCLI(ctx, t, "node", "maintenance", "enter", "n1")
	one.PowerOff()
	c.awaitWrites(ctx, t, l.Node(2))
	noError(t, one.PowerOn(ctx))
	noError(t, one.StartSatellite(ctx))
	noError(t, l.StartController(ctx))
	c.runCLI(ctx, t, "node", "maintenance", "exit", "n1")
	c.stopLoad(ctx, t, l.Node(2))
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}
