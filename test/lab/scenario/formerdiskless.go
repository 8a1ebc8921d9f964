package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// formerDiskless checks that a deleted diskless replica no longer counts toward quorum. With a new diskless
// replica as the third vote, a diskful node can fail under load. Deleting that third vote must then be
// deferred until the diskful node returns.
func formerDiskless(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.runCLI(ctx, t, "resource", "delete", "n1", "vol")
	c.await(ctx, t, "the removal of the diskless replica", func() (bool, string) {
		r, exists := c.drbdStatus(ctx, t, l.Node(1))["vol"]
		return !exists, fmt.Sprint(r)
	})
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--drbd-diskless", "--node-id", "9")
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "--on-no-quorum", "io-error", "vol")
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(2), "vol")
	l.Node(3).PowerOff()
	c.await(ctx, t, "n3 to be offline", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "node", "list")
		return strings.Contains(out, "OFFLINE"), out
	})
	c.awaitWrites(ctx, t, l.Node(2))

	c.runCLI(ctx, t, "resource", "delete", "n1", "vol", "--async")
	c.awaitExplained(ctx, t, "quorum depends on this replica's vote")
	c.awaitWrites(ctx, t, l.Node(2))
	c.powerOnThird(ctx, t)
	c.awaitOnline(ctx, t)
	c.await(ctx, t, "the removal of the third replica", func() (bool, string) {
		r, exists := c.drbdStatus(ctx, t, l.Node(1))["vol"]
		return !exists, fmt.Sprint(r)
	})
	c.awaitWrites(ctx, t, l.Node(2))
	c.stopLoad(ctx, t, l.Node(2))
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	c.verifyLoad(ctx, t, l.Node(2), "vol")
}
