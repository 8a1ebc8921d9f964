package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// toolsUpgrade replaces Debian's drbd-utils node by node, the writer's node last. Each satellite then rewrites its
// resource file, and applies it to connections that the old tools have set up.
func toolsUpgrade(ctx context.Context, t *testing.T, l *vm.Lab) {
	for _, n := range l.Nodes() {
		noError(t, n.UseDebianDRBDUtils(ctx, true))
	}
	c := bringUpReplicated(ctx, t, l)
	one := l.Node(1)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, one, "vol")
	expectTLSRefusal := func(cause string) {
		t.Helper()
		out := c.outputOf(ctx, "resource-definition", "set-property", "vol", keyTLS, "yes")
		if !strings.Contains(strings.Join(strings.Fields(out), " "), cause) {
			t.Fatalf("want a refusal with %q:\n%s", cause, out)
		}
	}
	for _, n := range []*vm.Node{l.Node(3), l.Node(2), one} {
		expectTLSRefusal("needs drbd-utils")
		noError(t, n.UseDebianDRBDUtils(ctx, false))
		c.runCLI(ctx, t, "node", "reconnect", n.Name())
		c.await(ctx, t, "the configuration for the new tools on "+n.Name(), func() (bool, string) {
			applied := mustShell(ctx, t, n, "cat /var/lib/linstor.d/.backup/vol.res 2>&1 | grep -v secret || true")
			return strings.Contains(applied, "tiebreaker yes;"), applied
		})
		c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
		c.awaitWrites(ctx, t, one)
	}
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", keyTLS, "yes")
	c.awaitTLSAlert(ctx, t, "tlshd is not running")
	c.stopLoad(ctx, t, one)
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}
