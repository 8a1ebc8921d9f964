package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// unrelatedData gives an Inconsistent replica generation UUIDs that DRBD considers unrelated to its peers.
// Reconnecting cannot fix that, so the doctor must stop retrying and advise recreating the replica, which the
// scenario then does.
func unrelatedData(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicas(ctx, t, l)
	n := l.Node(3)
	minor := strings.TrimPrefix(c.device(ctx, t, n, "vol"), "/dev/drbd")
	noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	mustShell(ctx, t, n, fmt.Sprintf(`drbdsetup down vol
for peer in 0 1 2 3; do
	drbdmeta --force --node-id $peer %s v09 /dev/vg/vol_00000 internal set-gi 1111111111111110:0000000000000000:0000000000000000:0000000000000000:0:0
done`, minor))
	noError(t, n.StartSatellite(ctx))
	const advice = "Delete the replica on n3 and create it again"
	c.await(ctx, t, "the doctor to stop retrying", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "doctor", "vol")
		return strings.Contains(strings.Join(strings.Fields(out), " "), advice), out
	})
	c.runCLI(ctx, t, "resource", "delete", "n3", "vol")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	c.runCLI(ctx, t, "resource", "create", "n3", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
}

// quorumLossReported checks that a node that has lost both peers suspends I/O, and that the resource list
// shows this instead of a healthy replica.
func quorumLossReported(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicas(ctx, t, l)
	mustShell(ctx, t, l.Node(1),
		"setsid sleep infinity <>"+c.device(ctx, t, l.Node(1), "vol")+" >/dev/null 2>&1 & echo $! >/run/holder")
	l.Node(2).PowerOff()
	l.Node(3).PowerOff()
	c.await(ctx, t, "the quorum loss to be listed", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list", "-r", "vol", "-n", "n1")
		return strings.Contains(out, "I/O suspended (no quorum)"), out
	})
	noError(t, l.Node(2).PowerOn(ctx))
	noError(t, l.Node(2).StartSatellite(ctx))
	c.await(ctx, t, "I/O to resume", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list", "-r", "vol", "-n", "n1")
		return !strings.Contains(out, "quorum"), out
	})
	mustShell(ctx, t, l.Node(1), "kill $(cat /run/holder)")
}
