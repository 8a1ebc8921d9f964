package scenario

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// failedDisk fails a disk while another node is offline. The offline node returns with stale data and only
// reaches the node with the failed disk, which DRBD counts toward quorum. The stale replica must not be
// usable until it has been resynchronized.
func failedDisk(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicas(ctx, t, l)
	dev := c.device(ctx, t, l.Node(2), "vol")
	l.Node(3).PowerOff()
	mustShell(ctx, t, l.Node(1), breakDisk)
	want := overwrite(ctx, t, l.Node(2), dev)
	c.awaitExplained(ctx, t, "is isolated from node 'n3'")
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Partition(ctx, 2, 3))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.await(ctx, t, "the stale disk to be attached", func() (bool, string) {
		r := c.drbdStatus(ctx, t, l.Node(3))["vol"]
		return len(r.Devices) == 1 && r.Devices[0].Disk != diskless, fmt.Sprint(r)
	})
	c.awaitOnline(ctx, t)
	checkWriteFails(ctx, t, l.Node(3), dev)
	noError(t, l.Heal(ctx))
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 3)
}
