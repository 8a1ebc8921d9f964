package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// lastUpToDateDeleted deletes the only replica with the newest data while the other, stale replica is
// offline. The deletion must wait until the stale replica has returned and resynchronized, even across a
// power failure of the waiting node.
func lastUpToDateDeleted(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	l.Node(3).PowerOff()
	want := overwrite(ctx, t, l.Node(2), c.device(ctx, t, l.Node(2), "vol"))
	// While n3 still counts as online, the deletion is refused, because n3 cannot confirm that its disk works.
	c.awaitOutput(ctx, t, "OFFLINE", "node", "list")
	c.runCLI(ctx, t, "resource", "delete", "n2", "vol")
	const waits = "no remaining replica is connected and UpToDate" // from the controller or from the satellite
	c.awaitExplained(ctx, t, waits)
	l.Node(2).PowerOff()
	noError(t, l.Node(2).PowerOn(ctx))
	noError(t, l.Node(2).StartSatellite(ctx))
	c.await(ctx, t, "n2 online", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "node", "list")
		return strings.Count(out, "Online") == 2, out
	})
	c.awaitExplained(ctx, t, waits)
	c.powerOnThird(ctx, t)
	c.awaitThird(ctx, t, want)
}

// lastUpToDateLost declares the node with the only up-to-date replica lost. A diskless replica that has seen
// the newest data refuses to connect to the stale replica. It must be reset and then use the stale data.
func lastUpToDateLost(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	dev := c.device(ctx, t, l.Node(2), "vol")
	old := overwrite(ctx, t, l.Node(2), dev)
	l.Node(3).PowerOff()
	overwrite(ctx, t, l.Node(2), dev)
	l.Node(2).PowerOff()
	c.await(ctx, t, "n2 to be offline", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "node", "list")
		return strings.Count(out, "OFFLINE") == 2, out
	})
	c.runCLI(ctx, t, "node", "lost", "n2")
	c.powerOnThird(ctx, t)
	c.awaitThird(ctx, t, old)
}

// powerOnThird starts n3 and its satellite.
func (c cluster) powerOnThird(ctx context.Context, t *testing.T) {
	t.Helper()
	noError(t, c.lab.Node(3).PowerOn(ctx))
	noError(t, c.lab.Node(3).StartSatellite(ctx))
}

// awaitThird waits until n3 has the only diskful replica and n1 is connected to it, then checks the data on
// both.
func (c cluster) awaitThird(ctx context.Context, t *testing.T, want string) {
	t.Helper()
	c.await(ctx, t, "n3 to be the only diskful replica, connected to n1", func() (bool, string) {
		one, three := c.drbdStatus(ctx, t, c.lab.Node(1))["vol"], c.drbdStatus(ctx, t, c.lab.Node(3))["vol"]
		synced := len(three.Devices) == 1 && three.Devices[0].Disk == upToDate
		connected := len(one.Connections) == 1 && one.Connections[0].State == "Connected"
		return synced && connected, fmt.Sprint(one, three)
	})
	c.checkData(ctx, t, want, 1, 3)
}
