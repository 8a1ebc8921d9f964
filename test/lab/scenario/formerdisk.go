package scenario

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// formerDisk toggles the replica of an offline node to diskless and back, and meanwhile makes another replica
// diskless. The offline node returns with stale data and only reaches the diskless node. The stale replica
// must not be usable until it has been resynchronized.
func formerDisk(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicas(ctx, t, l)
	dev := c.device(ctx, t, l.Node(2), "vol")
	l.Node(3).PowerOff()
	want := overwrite(ctx, t, l.Node(2), dev)
	c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--diskless")
	c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "toggle-disk", "n1", "vol", "--diskless")
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Partition(ctx, 2, 3))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.await(ctx, t, "the stale disk to be attached and connected to the diskless node", func() (bool, string) {
		r := c.drbdStatus(ctx, t, l.Node(3))["vol"]
		connected := false
		for _, conn := range r.Connections {
			connected = connected || conn.State == "Connected"
		}
		return connected && len(r.Devices) == 1 && r.Devices[0].Disk != diskless, fmt.Sprint(r)
	})
	checkWriteFails(ctx, t, l.Node(3), dev)
	noError(t, l.Heal(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 3)
}
