package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// staleDiskActivatedFirst deactivates both disks with a write in between, and activates the older one first.
func staleDiskActivatedFirst(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	stale, current := l.Node(1), l.Node(2)
	dev := c.device(ctx, t, current, "vol")
	c.runCLI(ctx, t, "resource", "deactivate", stale.Name(), "vol")
	want := overwrite(ctx, t, current, dev)
	c.awaitUnused(ctx, t, "vol")
	c.runCLI(ctx, t, "resource", "deactivate", current.Name(), "vol")

	c.runCLI(ctx, t, "resource", "activate", stale.Name(), "vol")
	checkWriteFails(ctx, t, stale, c.device(ctx, t, stale, "vol"))
	c.runCLI(ctx, t, "resource", "activate", current.Name(), "vol")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 2)
}
