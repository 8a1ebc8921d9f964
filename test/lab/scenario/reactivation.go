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

// staleDiskAfterMove replaces the newer disk while the older one is inactive, whose metadata never sees the new node.
func staleDiskAfterMove(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	stale, source, current := l.Node(1), l.Node(2), l.Node(3)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "40M", "--definition-only")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "false")
	c.runCLI(ctx, t, "resource", "create", stale.Name(), source.Name(), "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	c.runCLI(ctx, t, "resource", "deactivate", stale.Name(), "vol")
	want := overwrite(ctx, t, source, c.device(ctx, t, source, "vol"))
	c.awaitUnused(ctx, t, "vol")
	c.runCLI(ctx, t, "resource", "toggle-disk", current.Name(), "vol", "--storage-pool", pool,
		"--migrate-from", source.Name())
	c.awaitDisks(ctx, t, "vol", "", "", upToDate)
	c.runCLI(ctx, t, "resource", "deactivate", current.Name(), "vol")

	c.runCLI(ctx, t, "resource", "activate", stale.Name(), "vol")
	checkWriteFails(ctx, t, stale, c.device(ctx, t, stale, "vol"))
	c.runCLI(ctx, t, "resource", "activate", current.Name(), "vol")
	c.awaitDisks(ctx, t, "vol", upToDate, "", upToDate)
	c.checkData(ctx, t, want, 1, 3)
}
