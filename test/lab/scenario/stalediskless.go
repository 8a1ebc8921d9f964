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
	c.await(ctx, t, "the new data on node 3", func() (bool, string) {
		out, err := l.Node(3).
			Shell(ctx, "drbdsetup status vol | grep -q '^  disk:UpToDate' && head -c 16M "+dev+" | sha256sum")
		return err == nil && out == want+"\n", out
	})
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
	c.await(ctx, t, "the new data on node 1", func() (bool, string) {
		out, err := l.Node(1).Shell(ctx, "head -c 16M "+dev+" | sha256sum")
		return err == nil && out == want+"\n", out
	})
}
