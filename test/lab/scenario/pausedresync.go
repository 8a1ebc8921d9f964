package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// writeDuringPausedResync pauses the resync of unallocated blocks, and overwrites the volume. DRBD pauses a resync
// too if its source turns out to be behind, as after a power failure of all nodes. The discards that DRBD 9.3.3 has
// delayed must not block the write until the Primary drops its peer.
func writeDuringPausedResync(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, source, target := threeReplicas(ctx, t, l), l.Node(2), l.Node(3)
	dev := c.device(ctx, t, source, "vol")
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--c-max-rate", "1M", "--c-min-rate", "0")
	t.Log(mustShell(ctx, t, target, `drbdadm invalidate vol:n1
timeout 60 bash -c 'until drbdsetup status vol --statistics --verbose | grep -E "unacked:[1-9]"; do sleep 0.1; done'
drbdadm pause-sync vol:n1; drbdsetup status vol --statistics --verbose`))
	want := overwrite(ctx, t, source, dev)
	if log := mustShell(ctx, t, source, "dmesg"); strings.Contains(log, "ko-count") {
		t.Error("the write has hung until the Primary dropped its peer")
	}
	mustShell(ctx, t, target, "drbdadm resume-sync vol:n1")
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--c-max-rate", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 2, 3)
}
