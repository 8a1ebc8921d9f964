package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// staysOutdated produces a disk that is Outdated although it is connected to the Primary. DRBD 9.3.3 leaves one,
// rarely, when another node reconnects during writes.
func staysOutdated(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, one, two := bringUpReplicated(ctx, t, l), l.Node(1), l.Node(2)
	c.spawnFilled(ctx, t, threeReplicaGroup, "vol")
	device := c.device(ctx, t, one, "vol")
	noError(t, two.KillDaemon(ctx, vm.BinarySatellite))
	mustShell(ctx, t, two, "drbdsetup outdate "+device)
	want := mustShell(ctx, t, one, "drbdadm primary vol; head -c 16M /dev/urandom >/run/fill\n"+
		"dd if=/run/fill bs=1M oflag=direct status=none of="+device+"; sha256sum </run/fill")
	if out := mustShell(ctx, t, two, "drbdsetup status vol"); !strings.Contains(out, " disk:Outdated") {
		t.Fatalf("the disk is not Outdated without its satellite:\n%s", out)
	}
	noError(t, two.StartSatellite(ctx))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.checkBackingDevices(ctx, t, map[string]string{"vol": want}, 3)
}
