package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// staleDisklessReplica disconnects a diskless replica while data is written, and reconnects it while the
// disks of its peers are detached. Once the disks are attached again, it must be able to read the new data
// without manual intervention.
func staleDisklessReplica(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/Resource/quorum", "off")
	dev := c.device(ctx, t, l.Node(1), "vol")
	overwrite(ctx, t, l.Node(1), dev)
	for _, n := range []int{2, 3} {
		setRoute(ctx, t, l.Node(1), l.Node(n), false)
	}
	l.Node(3).PowerOff()
	want := overwrite(ctx, t, l.Node(2), dev)
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Node(3).StartSatellite(ctx))
	checkFirstRead := func(n *vm.Node, condition string) {
		c.await(ctx, t, "a successful read on "+n.Name(), func() (bool, string) {
			out, err := n.Shell(ctx, condition+" && head -c 16M "+dev+" | sha256sum")
			if err == nil && out != want+"\n" {
				t.Fatalf("%s reads %s, want %s", n.Name(), out, want)
			}
			return err == nil, fmt.Sprint(err)
		})
	}
	// Turning quorum off overrides the wait for a peer, so the old disk counts as UpToDate until n2 has connected.
	checkFirstRead(l.Node(3), "[[ $(drbdsetup status vol) = *' disk:UpToDate'*' peer-disk:UpToDate'* ]]")
	for _, n := range []int{3, 2} {
		noError(t, l.Node(n).KillDaemon(ctx, vm.BinarySatellite))
		mustShell(ctx, t, l.Node(n), "drbdsetup detach "+strings.TrimPrefix(dev, "/dev/drbd"))
	}
	for _, n := range []int{2, 3} {
		setRoute(ctx, t, l.Node(1), l.Node(n), true)
	}
	c.await(ctx, t, "the nodes to reconnect with their disks detached", func() (bool, string) {
		r := c.drbdStatus(ctx, t, l.Node(1))["vol"]
		connected := len(r.Connections) == 2
		for _, conn := range r.Connections {
			connected = connected && conn.State == "Connected"
		}
		return connected, fmt.Sprint(r)
	})
	for _, n := range []int{2, 3} {
		noError(t, l.Node(n).StartSatellite(ctx))
	}
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	checkFirstRead(l.Node(1), "true")
}
