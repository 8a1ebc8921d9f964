package scenario

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// snapshotLimit is the longest time for which a snapshot may suspend writes, even after a failure.
const snapshotLimit = 10 * time.Second

// writeRoundsScript writes a round counter and random data to each device in turn, until /run/rounds is removed. The
// counter of a later device is therefore never ahead of that of an earlier one.
const writeRoundsScript = `
cat >/run/rounds.sh <<'END'
i=0
while [ -e /run/rounds ]; do
	i=$((i+1))
	for d in "$@"; do
		printf '%%012d' $i | dd of=$d bs=4096 conv=sync,notrunc oflag=direct status=none || exit 1
		dd if=/dev/urandom of=$d bs=64k seek=$((1+i%%100)) count=1 conv=notrunc oflag=direct status=none || exit 1
	done
	echo $i >/run/rounds-count
done
END
touch /run/rounds; echo 0 >/run/rounds-count
setsid bash /run/rounds.sh %s >/run/rounds.log 2>&1 </dev/null &
echo $! >/run/rounds.pid
until [ "$(cat /run/rounds-count)" -ge 3 ] 2>/dev/null; do sleep 0.1; done`

// snapshotUnderLoad takes a snapshot of a resource with three volumes on three nodes during writes. The
// restored data must be identical on all nodes, and all volumes must be from the same point in time.
func snapshotUnderLoad(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	for range 3 {
		c.runCLI(ctx, t, "volume-definition", "create", "vol", "24M")
	}
	for _, n := range l.Nodes() {
		c.placeReplica(ctx, t, "vol", n)
	}
	c.awaitAllDisks(ctx, t, "vol", 3, upToDate, upToDate, upToDate)
	c.allowSlowSnapshots(ctx, t)
	mustShell(ctx, t, l.Node(2), fmt.Sprintf(writeRoundsScript, strings.Join(c.devices(ctx, t, l.Node(2), "vol"), " ")))
	t.Logf("snapshot create:\n%s", c.runCLI(ctx, t, "--no-color", "snapshot", "create", "vol", "busy"))
	written := mustShell(ctx, t, l.Node(2), `rm /run/rounds
while kill -0 $(cat /run/rounds.pid) 2>/dev/null; do sleep 0.1; done
cat /run/rounds.log >&2; cat /run/rounds-count`)
	c.runCLI(ctx, t, "resource-definition", "create", "copy")
	c.runCLI(ctx, t, "snapshot", "volume-definition", "restore", "--from-resource", "vol", "--from-snapshot", "busy",
		"--to-resource", "copy")
	c.runCLI(ctx, t, "snapshot", "resource", "restore", "--from-resource", "vol", "--from-snapshot", "busy",
		"--to-resource", "copy")
	c.awaitAllDisks(ctx, t, "copy", 3, upToDate, upToDate, upToDate)
	var first string
	for i, n := range l.Nodes() {
		got := mustShell(ctx, t, n, "cat "+strings.Join(c.devices(ctx, t, n, "copy"), " ")+" | sha256sum")
		if i == 0 {
			first = got
		}
		if got != first {
			t.Errorf("%s reads %s, n1 reads %s", n.Name(), got, first)
		}
	}
	var at []int
	for _, dev := range c.devices(ctx, t, l.Node(1), "copy") {
		at = append(at, parseInt(t, mustShell(ctx, t, l.Node(1), "head -c 12 "+dev)))
	}
	duringLoad := at[0] >= 1 && at[0] <= parseInt(t, written)
	consistent := at[0] >= at[1] && at[1] >= at[2] && at[2] >= at[0]-1
	if !duringLoad || !consistent {
		t.Errorf("the volumes are from rounds %v of %s", at, written)
	}
}

// allowSlowSnapshots raises the snapshot pause limit on emulated VMs, where each LVM command takes seconds.
func (c cluster) allowSlowSnapshots(ctx context.Context, t *testing.T) {
	t.Helper()
	if c.lab.Emulated() {
		c.runCLI(ctx, t, "controller", "set-property", "Snapshot/MaxPause", "60")
	}
}

// devices returns the device paths of a resource, ordered by volume number.
func (c cluster) devices(ctx context.Context, t *testing.T, n *vm.Node, resource string) []string {
	t.Helper()
	var out []string
	for _, d := range c.drbdStatus(ctx, t, n)[resource].Devices {
		out = append(out, fmt.Sprintf("/dev/drbd%d", d.Minor))
	}
	return out
}

func parseInt(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil {
		t.Fatalf("%q is not a number", text)
	}
	return n
}

// rollbackWhileOffline rolls a resource back while one of its nodes is powered off. That node must have the
// same data after it returns.
func rollbackWhileOffline(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicas(ctx, t, l)
	dev := c.device(ctx, t, l.Node(1), "vol")
	want := overwrite(ctx, t, l.Node(1), dev)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "snapshot", "create", "vol", "good")
	overwrite(ctx, t, l.Node(1), dev)
	c.awaitUnused(ctx, t, "vol")
	l.Node(3).PowerOff()
	c.await(ctx, t, "n3 to be offline", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "node", "list")
		return strings.Contains(out, "OFFLINE"), out
	})
	c.rollBack(ctx, t, "vol", "good")
	c.awaitListed(ctx, t, "vol", 2)
	c.checkData(ctx, t, want, 1, 2)
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	// Before the new replica exists, the old one is briefly UpToDate without peers while it is taken down.
	c.awaitListed(ctx, t, "vol", 3)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.checkData(ctx, t, want, 1, 2, 3)
}

// cloneInUse clones a volume during writes. The clone must contain all previously synced data and a
// consistent file system, and writes to the source must continue.
func cloneInUse(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(2), "vol")
	want := mustShell(ctx, t, l.Node(2),
		"dd if=/dev/urandom of=/mnt/before bs=1M count=8 conv=fsync status=none; sync; sha256sum </mnt/before")
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-definition", "clone", "vol", "copy")
	c.awaitWrites(ctx, t, l.Node(2))
	c.awaitDisks(ctx, t, "copy", upToDate, upToDate, upToDate)
	got := mustShell(ctx, t, l.Node(3), "mkdir -p /run/copy && mount "+c.device(ctx, t, l.Node(3), "copy")+` /run/copy
sha256sum </run/copy/before
umount /run/copy
e2fsck -fn `+c.device(ctx, t, l.Node(3), "copy")+" >&2")
	if got != want {
		t.Errorf("the clone has %s, want %s", got, want)
	}
	c.stopLoad(ctx, t, l.Node(2))
	c.verifyLoad(ctx, t, l.Node(2), "vol")
}

// restoreWithInternalMetadata restores, clones and rolls back a volume with external DRBD metadata, whose data fills
// its rounded-up storage, after the metadata has been made internal. The end of the data must survive.
func restoreWithInternalMetadata(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n := bringUp(ctx, t, l), l.Node(1)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "StorPoolNameDrbdMeta", pool)
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "9M")
	c.placeReplica(ctx, t, "vol", n)
	c.awaitDisks(ctx, t, "vol", upToDate)
	const sizeMiB = 12 // the next multiple of the extent size
	checksum := func(resource string) string {
		return mustShell(ctx, t, n, fmt.Sprintf("dd if=%s bs=1M count=%d iflag=direct status=none | sha256sum",
			c.device(ctx, t, n, resource), sizeMiB))
	}
	mustShell(ctx, t, n, fmt.Sprintf("dd if=/dev/urandom of=%s bs=1M count=%d oflag=direct status=none",
		c.device(ctx, t, n, "vol"), sizeMiB))
	want := checksum("vol")
	c.runCLI(ctx, t, "snapshot", "create", "vol", "full")
	c.startBucket(ctx, t)
	c.runCLI(ctx, t, "backup", "create", "store", "vol")
	c.awaitBackups(ctx, t, 1)
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "StorPoolNameDrbdMeta")
	c.runCLI(ctx, t, "resource-definition", "clone", "vol", "clone")
	c.runCLI(ctx, t, "resource-definition", "create", "backup") // a new definition would get the old property
	c.runCLI(ctx, t, "backup", "restore", "store", "n1", "backup", "--resource", "vol")
	c.runCLI(ctx, t, "resource-definition", "create", "copy")
	for _, object := range []string{"volume-definition", "resource"} {
		c.runCLI(ctx, t, "snapshot", object, "restore", "--from-resource", "vol", "--from-snapshot", "full",
			"--to-resource", "copy")
	}
	c.rollBack(ctx, t, "vol", "full")
	for _, resource := range []string{"copy", "clone", "backup", "vol"} {
		c.awaitListed(ctx, t, resource, 1)
		mustShell(ctx, t, n, "drbdsetup show "+resource+" | grep 'meta-disk.*internal'")
		if got := checksum(resource); got != want {
			t.Errorf("%s reads %s, want %s", resource, got, want)
		}
	}
}

// rollbackAfterGrowth rolls a grown volume back. The old data must be complete, and followed only by zeros.
func rollbackAfterGrowth(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n := bringUpReplicated(ctx, t, l), l.Node(1)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "7M")
	device := c.device(ctx, t, n, "vol")
	mustShell(ctx, t, n, "head -c $(blockdev --getsize64 "+device+") /dev/urandom >/run/model; "+
		"dd if=/run/model bs=1M oflag=direct status=none of="+device+"; truncate -s 16M /run/model")
	c.runCLI(ctx, t, "snapshot", "create", "vol", "small")
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "16M")
	c.awaitSize(ctx, t, n, device, 16)
	c.rollBack(ctx, t, "vol", "small")
	c.awaitListed(ctx, t, "vol", 3)
	c.checkBackingDevices(ctx, t, map[string]string{"vol": mustShell(ctx, t, n, "sha256sum </run/model")}, 3)
}

// controllerKilledInSnapshot kills the controller while I/O is suspended for a snapshot. I/O must resume
// within the limit, and the restarted controller must remove the incomplete snapshot.
func controllerKilledInSnapshot(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	// lvcreate runs while writes are suspended. A kill from outside the VM can take so long that the pause
	// limit expires first.
	mustShell(ctx, t, l.Node(1), `lvcreate=$(command -v lvcreate); rm $lvcreate
printf '#!/bin/sh\nkill -9 %s\nexec lvm lvcreate "$@"\n' "$(pidof `+vm.BinaryController+`)" >$lvcreate
chmod +x $lvcreate`)
	c.startLoad(ctx, t, l.Node(2), "vol")
	if _, err := l.Node(1).Run(ctx, vm.BinaryClient, "snapshot", "create", "vol", "cut"); err == nil {
		t.Error("snapshot create succeeded although the controller was killed")
	}
	c.awaitWrites(ctx, t, l.Node(2))
	pause := parseInt(t, mustShell(ctx, t, l.Node(2), "cut -d' ' -f2 /run/load-count"))
	t.Logf("the longest pause between two writes was %d ms", pause)
	if time.Duration(pause)*time.Millisecond >= snapshotLimit {
		t.Errorf("writes stalled for %d ms", pause)
	}
	if log := l.Node(2).DaemonLog(ctx, vm.BinarySatellite, 20); !strings.Contains(log, "no heartbeat") {
		t.Errorf("n2 did not resume I/O because of the missing controller:\n%s", log)
	}
	mustShell(ctx, t, l.Node(1), "ln -sf $(command -v lvm) $(command -v lvcreate)")
	noError(t, l.StartController(ctx))
	c.awaitOnline(ctx, t)
	for _, n := range l.Nodes() {
		c.await(ctx, t, "the removal of the snapshot on "+n.Name(), func() (bool, string) {
			out := mustRun(ctx, t, n, "lvs", "--noheadings", "-o", "lv_name", "vg")
			return !strings.Contains(out, "cut"), out
		})
	}
	c.stopLoad(ctx, t, l.Node(2))
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}

// rollBack rolls a resource back. On a slow host, the request stops waiting before the operation has ended.
func (c cluster) rollBack(ctx context.Context, t *testing.T, resource, snapshot string) {
	t.Helper()
	out := c.runCLI(ctx, t, "snapshot", "rollback", resource, snapshot)
	t.Log(out)
	if match := regexp.MustCompile(`operation wait ([0-9a-f-]+)`).FindStringSubmatch(out); match != nil {
		c.runCLI(ctx, t, "operation", "wait", match[1])
	}
}
