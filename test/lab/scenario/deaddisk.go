package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// pullDataDisk removes the first data disk of a node from its bus. It returns with a power cycle.
func (c cluster) pullDataDisk(ctx context.Context, node string) (heal, error) {
	n := c.nodeByName(node)
	_, err := n.Shell(ctx, "sync"+pullFirstDisk)
	return func(ctx context.Context) error {
		n.PowerOff()
		if err := n.PowerOn(ctx); err != nil {
			return err
		}
		return n.StartSatellite(ctx)
	}, err
}

// deadIdleDisk pulls the disk below an idle replica, which DRBD keeps showing as UpToDate. The other replica must not
// be removed, and a new replica must get the data.
func deadIdleDisk(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol", "--resource-group", twoReplicaGroup)
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	sums := map[string]string{"vol": overwrite(ctx, t, l.Node(2), c.device(ctx, t, l.Node(2), "vol"))}
	c.awaitUnused(ctx, t, "vol")
	plugIn, err := c.pullDataDisk(ctx, "n3")
	noError(t, err)
	for _, command := range []string{"resource delete n2 vol", "resource toggle-disk n2 vol --diskless"} {
		out := c.outputOf(ctx, strings.Fields(command)...)
		if !strings.Contains(out, "last good replica") && !strings.Contains(out, "only UpToDate replica") {
			t.Fatalf("%s was not refused:\n%s", command, out)
		}
	}
	c.runCLI(ctx, t, "controller", "set-property", "Holdfast/RebuildAfterMinutes", "1")
	c.awaitOutput(ctx, t, "The disk of vol on n3 failed", "event", "list")
	c.awaitOutput(ctx, t, "SkipDisk", "resource", "list-properties", "n3", "vol")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	c.checkBackingDevices(ctx, t, sums, 2)

	noError(t, plugIn(ctx))
	c.awaitOnline(ctx, t)
	c.runCLI(ctx, t, "resource", "set-property", "n3", "vol", "DrbdOptions/SkipDisk")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.checkBackingDevices(ctx, t, sums, 3)
}
