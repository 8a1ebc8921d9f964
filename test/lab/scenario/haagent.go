package scenario

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const haAgent = "/tmp/holdfast-ha"

// haAgentDecides checks that the Kubernetes HA agent fails a volume over exactly when DRBD prevents the node
// from writing. A dead satellite or a single lost connection must not cause a failover; isolation and a power
// failure must.
func haAgentDecides(ctx context.Context, t *testing.T, l *vm.Lab) {
	binary, err := os.Open(filepath.Join(os.Getenv("HOLDFAST_LAB_BIN"), "holdfast-ha"))
	if err != nil {
		t.Skip("not run: needs 'make kubernetes':", err)
	}
	defer binary.Close()
	noError(t, l.Node(1).Put(ctx, haAgent, 0o755, binary))
	c := twoReplicasAndClient(ctx, t, l)
	user, dev := l.Node(3), c.device(ctx, t, l.Node(3), "vol")
	want := overwrite(ctx, t, user, dev)
	mustShell(ctx, t, user, "setsid sleep infinity <>"+dev+" >/dev/null 2>&1 &")
	c.awaitDecision(ctx, t, "vol does not fail over: node n3 is online")

	noError(t, user.KillDaemon(ctx, vm.BinarySatellite))
	c.awaitDecision(ctx, t, "is still connected to node n3")

	noError(t, l.Partition(ctx, 2, 3))
	c.await(ctx, t, "the diskful replicas to disconnect", func() (bool, string) {
		out, _ := l.Node(2).Shell(ctx, "drbdsetup status vol")
		return strings.Contains(out, "n3 connection:Connecting"), out
	})
	c.awaitDecision(ctx, t, "vol does not fail over: node n1 is still connected to node n3")
	noError(t, l.Heal(ctx))
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)

	noError(t, l.Unplug(ctx, vm.NetA, 3))
	c.awaitDecision(ctx, t, "vol fails over")
	c.checkData(ctx, t, want, 2)
	user.PowerOff()
	c.awaitDecision(ctx, t, "vol fails over")
	overwrite(ctx, t, l.Node(2), dev)
}

// awaitDecision waits until the agent for n2 prints the expected decision about n3.
func (c cluster) awaitDecision(ctx context.Context, t *testing.T, want string) {
	t.Helper()
	c.await(ctx, t, "the decision '"+want+"'", func() (bool, string) {
		out, err := c.lab.Node(1).Run(ctx, haAgent, "--node-name=n2", "--explain=n3", "--linstor-endpoint=localhost",
			"--bearer-token=/var/lib/holdfast-controller/auth.json")
		return strings.Contains(out, want), fmt.Sprint(out, err)
	})
}
