package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// isolatedPrimary isolates a Primary while another node continues to write. The diskless node reconnects to
// the old Primary first, which makes DRBD mark the newer data as Outdated. Once the old Primary closes the
// device, the newer data must win and become usable without manual intervention.
func isolatedPrimary(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	dev := c.device(ctx, t, l.Node(3), "vol")
	mustShell(ctx, t, l.Node(3), "setsid sleep infinity <>"+dev+" >/dev/null 2>&1 & echo $! >/run/holder")
	noError(t, l.Partition(ctx, 2, 3))
	setRoute(ctx, t, l.Node(1), l.Node(3), false)
	c.await(ctx, t, "the isolated node to lose quorum", func() (bool, string) {
		out, _ := l.Node(3).Shell(ctx, "drbdsetup status vol --verbose")
		return strings.Contains(out, "quorum:no"), out
	})
	// DRBD 9.3.3 suspends I/O permanently if the volume is written to during this transition.
	c.await(ctx, t, "the other diskful replica to be UpToDate without the isolated node", func() (bool, string) {
		out, _ := l.Node(2).Shell(ctx, "drbdsetup status vol")
		return strings.Contains(out, "  disk:UpToDate") && strings.Contains(out, "n3 connection:Connecting"), out
	})
	want := overwrite(ctx, t, l.Node(1), dev)
	setRoute(ctx, t, l.Node(1), l.Node(3), true)
	c.await(ctx, t, "the isolated node to reconnect to the diskless node", func() (bool, string) {
		r := c.drbdStatus(ctx, t, l.Node(1))["vol"]
		for _, conn := range r.Connections {
			if conn.State != "Connected" {
				return false, fmt.Sprint(r)
			}
		}
		return len(r.Connections) == 2, fmt.Sprint(r)
	})
	noError(t, l.Heal(ctx))
	mustShell(ctx, t, l.Node(3), "kill $(cat /run/holder)")
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 2, 3)
}
