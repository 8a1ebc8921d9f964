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

// haAgentDecides: the HA agent for Kubernetes takes a volume from a node exactly when real DRBD keeps
// that node from writing: not while only its satellite is dead or one connection is left, but when it
// is cut off or without power.
func haAgentDecides(ctx context.Context, t *testing.T, l *vm.Lab) {
	program, err := os.Open(filepath.Join(os.Getenv("HOLDFAST_LAB_BIN"), "holdfast-ha"))
	if err != nil {
		t.Skip("not run: needs 'make kubernetes':", err)
	}
	defer program.Close()
	do(t, l.Node(1).Put(ctx, haAgent, 0o755, program))
	c := twoCopiesAndClient(ctx, t, l)
	user, dev := l.Node(3), c.device(ctx, t, l.Node(3), "vol")
	want := overwrite(ctx, t, user, dev)
	script(ctx, t, user, "setsid sleep infinity <>"+dev+" >/dev/null 2>&1 &")
	c.awaitVerdict(ctx, t, "vol stays: node n3 answers")

	do(t, user.KillDaemon(ctx, vm.BinarySatellite))
	c.awaitVerdict(ctx, t, "is still connected to node n3")

	do(t, l.Part(ctx, 2, 3))
	c.await(ctx, t, "the two disks apart", func() (bool, string) {
		out, _ := l.Node(2).Shell(ctx, "drbdsetup status vol")
		return strings.Contains(out, "n3 connection:Connecting"), out
	})
	c.awaitVerdict(ctx, t, "vol stays: node n1 is still connected to node n3")
	do(t, l.Heal(ctx))
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)

	do(t, l.Unplug(ctx, vm.NetA, 3))
	c.awaitVerdict(ctx, t, "vol fails over")
	c.reads(ctx, t, want, 2)
	user.PowerOff()
	c.awaitVerdict(ctx, t, "vol fails over")
	overwrite(ctx, t, l.Node(2), dev)
}

// awaitVerdict waits for what the agent of n2 says about n3.
func (c cluster) awaitVerdict(ctx context.Context, t *testing.T, want string) {
	t.Helper()
	c.await(ctx, t, "the verdict '"+want+"'", func() (bool, string) {
		out, err := c.lab.Node(1).Run(ctx, haAgent, "--node-name=n2", "--explain=n3", "--linstor-endpoint=localhost", "--bearer-token=/var/lib/linstor.d/auth.json")
		return strings.Contains(out, want), fmt.Sprint(out, err)
	})
}
