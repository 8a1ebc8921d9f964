package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// containerKilledInSnapshot kills a satellite and its children while I/O is suspended.
// The watchdog service must let the writes continue, although the satellite does not return.
func containerKilledInSnapshot(ctx context.Context, t *testing.T, l *vm.Lab) {
	_, err := l.Node(2).Daemon(ctx, "watchdog", nil, vm.BinarySatellite, "watchdog")
	noError(t, err)
	killSatelliteInSnapshot(ctx, t, l, func() {})
}

// podKilledInSnapshot leaves no watchdog. The next satellite must resume I/O, without a controller.
func podKilledInSnapshot(ctx context.Context, t *testing.T, l *vm.Lab) {
	killSatelliteInSnapshot(ctx, t, l, func() {
		mustShell(ctx, t, l.Node(2), "drbdsetup status vol | grep suspended:user")
		noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
		noError(t, l.Node(2).StartSatellite(ctx))
	})
}

// killSatelliteInSnapshot kills the satellite of node 2 with its children, and expects writes to continue.
func killSatelliteInSnapshot(ctx context.Context, t *testing.T, l *vm.Lab, afterKill func()) {
	c := bringUpReplicated(ctx, t, l)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	primary := l.Node(2)
	mustShell(ctx, t, primary, `lvcreate=$(command -v lvcreate); rm $lvcreate
cat >$lvcreate <<'END'
#!/bin/sh
drbdsetup status vol >/run/at-kill
kill -STOP $PPID
kill -KILL $(pgrep -P $PPID | grep -vx $$) $PPID
END
chmod +x $lvcreate`)
	c.startLoad(ctx, t, primary, "vol")
	if _, err := l.Node(1).Run(ctx, vm.BinaryClient, "snapshot", "create", "vol", "cut"); err == nil {
		t.Error("snapshot create succeeded although a satellite was killed")
	}
	mustShell(ctx, t, primary, "cat /run/at-kill >&2; grep -q suspended:user /run/at-kill")
	afterKill()
	c.awaitWrites(ctx, t, primary)
	c.stopLoad(ctx, t, primary)
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}
