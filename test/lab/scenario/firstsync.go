package scenario

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// secondSyncSource adds a replica to a volume that was rolled back, and lets a second source connect during the
// sync. Its bitmaps do not cover the data of the snapshot, and DRBD would pick that of the absent client on n1.
func secondSyncSource(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, target := bringUpReplicated(ctx, t, l), l.Node(4)
	sum := c.startSyncFromTwoSources(ctx, t)
	mustShell(ctx, t, target, fmt.Sprintf(awaitVolStatus, " disk:UpToDate"))
	mustShell(ctx, t, target, "dmesg | grep 'n3: Began resync'")
	c.checkBackingDevices(ctx, t, map[string]string{"vol": sum}, 3)
}

// changedSyncSource is secondSyncSource with a target that loses both connections, and reaches the second source first.
// DRBD must get no chance to shorten the sync.
func changedSyncSource(ctx context.Context, t *testing.T, l *vm.Lab) {
	loseSyncSources(ctx, t, l, func(c cluster, target *vm.Node, cutOff, reconnect func()) {
		cutOff()
		c.awaitScript(ctx, t, target, "the restart of the sync", attachedAgain)
		reconnect()
		mustShell(ctx, t, target, "! dmesg | grep '"+shortenedSync+"'")
	})
}

// rebootedSyncTarget is changedSyncSource after a power failure of the target, which also erases its kernel log.
func rebootedSyncTarget(ctx context.Context, t *testing.T, l *vm.Lab) {
	loseSyncSources(ctx, t, l, func(_ cluster, target *vm.Node, cutOff, reconnect func()) {
		target.PowerOff()
		noError(t, target.PowerOn(ctx))
		cutOff()
		noError(t, target.StartSatellite(ctx))
		reconnect()
		mustShell(ctx, t, target, "! dmesg | grep '"+shortenedSync+"'")
	})
}

// shortenedFirstSync is changedSyncSource while the satellite of the target is down, which must then repeat the sync.
func shortenedFirstSync(ctx context.Context, t *testing.T, l *vm.Lab) {
	loseSyncSources(ctx, t, l, func(c cluster, target *vm.Node, cutOff, reconnect func()) {
		noError(t, target.KillDaemon(ctx, vm.BinarySatellite))
		cutOff()
		reconnect()
		mustShell(ctx, t, target, "dmesg | grep '"+shortenedSync+"'")
		noError(t, target.StartSatellite(ctx))
		c.awaitScript(ctx, t, target, "the repeated sync", attachedAgain)
	})
}

const (
	attachedAgain = "[ $(dmesg | grep -c 'vol/0.*attached to current') -ge 2 ]"
	shortenedSync = "Resync source provides bitmap"
)

// loseSyncSources runs a fault during a first sync with a late second source, and then checks the data. cutOff
// separates the target from both sources. reconnect lets it finish with the second one.
func loseSyncSources(ctx context.Context, t *testing.T, l *vm.Lab,
	fault func(c cluster, target *vm.Node, cutOff, reconnect func()),
) {
	t.Helper()
	c, source, late, target := bringUpReplicated(ctx, t, l), l.Node(2), l.Node(3), l.Node(4)
	sum := c.startSyncFromTwoSources(ctx, t)
	mustShell(ctx, t, target, fmt.Sprintf(awaitVolStatus, "replication:PausedSyncT"))
	cutOff := func() {
		setRoute(ctx, t, target, late, false)
		setRoute(ctx, t, target, source, false)
		c.awaitScript(ctx, t, target, "the loss of both sources", "! drbdsetup status vol | grep replication:")
	}
	fault(c, target, cutOff, func() {
		mustShell(ctx, t, target, fmt.Sprintf(awaitVolStatus, " disk:Inconsistent"))
		setRoute(ctx, t, target, late, true)
		mustShell(ctx, t, target, fmt.Sprintf(awaitVolStatus, " disk:UpToDate"))
	})
	setRoute(ctx, t, target, source, true)
	mustShell(ctx, t, target, fmt.Sprintf(awaitVolStatus, " disk:UpToDate"))
	t.Log(mustShell(ctx, t, target, "dmesg | grep 'rule=\\|Began resync\\|self \\|peer [0-9A-F]*:\\|attached to'"))
	c.checkBackingDevices(ctx, t, map[string]string{"vol": sum}, 3)
}

const awaitVolStatus = "timeout 200 bash -c 'until drbdsetup status vol | grep -q \"%s\"; do sleep 0.5; done'"

// startSyncFromTwoSources returns the checksum of the volume while n4 syncs from n2, and n3 is about to connect.
func (c cluster) startSyncFromTwoSources(ctx context.Context, t *testing.T) string {
	t.Helper()
	source, late, target := c.lab.Node(2), c.lab.Node(3), c.lab.Node(4)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	// That rules out a day-0 bitmap, as thick pools, ZFS and LUKS do for a restored volume.
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "BitmapBlockSizeNewResource", "8")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "16M")
	// Without quorum, the new replica starts with its disk. The other options stretch the sync to a minute.
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--quorum", "off", "--c-max-rate", "250k",
		"--rs-discard-granularity", "0")
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--drbd-diskless")
	write := "dd if=/run/model oflag=direct status=none of=" + c.device(ctx, t, source, "vol")
	sum := mustShell(ctx, t, source, "head -c 16M /dev/urandom >/run/model; "+write+" bs=1M; sha256sum </run/model")
	c.runCLI(ctx, t, "snapshot", "create", "vol", "s1")
	c.rollBack(ctx, t, "vol", "s1")
	c.runCLI(ctx, t, "resource", "deactivate", "n1", "vol")
	mustShell(ctx, t, source, write+" bs=4k count=1") // starts a new data generation

	setRoute(ctx, t, target, late, false)
	t.Log(c.outputOf(ctx, "resource", "create", "n4", "vol", "--storage-pool", pool, "--async"))
	mustShell(ctx, t, target, fmt.Sprintf(awaitVolStatus, "replication:SyncTarget"))
	setRoute(ctx, t, target, late, true)
	return sum
}
