package scenario

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// snapshotLimit is how long writes may stand still for a snapshot, whatever happens.
const snapshotLimit = 10 * time.Second

// rounds writes the number of the round to one device after the other, with noise behind it,
// until it is told to stop: at no moment is a later device ahead of an earlier one.
const rounds = `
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

// snapshotUnderLoad: a resource with three volumes on three nodes is written to while its
// snapshot is taken. What is restored from it is the same on all nodes, and all volumes are of
// one moment.
func snapshotUnderLoad(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.client(ctx, t, "resource-definition", "create", "vol")
	for range 3 {
		c.client(ctx, t, "volume-definition", "create", "vol", "24M")
	}
	for _, n := range l.Nodes() {
		c.place(ctx, t, "vol", n)
	}
	c.awaitAllDisks(ctx, t, "vol", 3, upToDate, upToDate, upToDate)
	c.allowSlowSnapshots(ctx, t)
	script(ctx, t, l.Node(2), fmt.Sprintf(rounds, strings.Join(c.devices(ctx, t, l.Node(2), "vol"), " ")))
	t.Logf("the snapshot is answered:\n%s", c.client(ctx, t, "--no-color", "snapshot", "create", "vol", "busy"))
	written := script(ctx, t, l.Node(2), `rm /run/rounds
while kill -0 $(cat /run/rounds.pid) 2>/dev/null; do sleep 0.1; done
cat /run/rounds.log >&2; cat /run/rounds-count`)
	c.client(ctx, t, "resource-definition", "create", "copy")
	c.client(ctx, t, "snapshot", "volume-definition", "restore", "--from-resource", "vol", "--from-snapshot", "busy", "--to-resource", "copy")
	c.client(ctx, t, "snapshot", "resource", "restore", "--from-resource", "vol", "--from-snapshot", "busy", "--to-resource", "copy")
	c.awaitAllDisks(ctx, t, "copy", 3, upToDate, upToDate, upToDate)
	var first string
	for i, n := range l.Nodes() {
		got := script(ctx, t, n, "cat "+strings.Join(c.devices(ctx, t, n, "copy"), " ")+" | sha256sum")
		if i == 0 {
			first = got
		}
		if got != first {
			t.Errorf("%s reads %s, n1 reads %s", n.Name(), got, first)
		}
	}
	var at []int
	for _, dev := range c.devices(ctx, t, l.Node(1), "copy") {
		at = append(at, number(t, script(ctx, t, l.Node(1), "head -c 12 "+dev)))
	}
	if at[0] < 1 || at[0] > number(t, written) || at[0] < at[1] || at[1] < at[2] || at[2] < at[0]-1 {
		t.Errorf("the volumes were taken in the rounds %v of %s", at, written)
	}
}

// allowSlowSnapshots is for emulated machines, where each call of lvm takes seconds.
func (c cluster) allowSlowSnapshots(ctx context.Context, t *testing.T) {
	t.Helper()
	if c.lab.Emulated() {
		c.client(ctx, t, "controller", "set-property", "Snapshot/MaxPause", "60")
	}
}

// devices are the paths of a resource's volumes, in their order.
func (c cluster) devices(ctx context.Context, t *testing.T, n *vm.Node, resource string) []string {
	t.Helper()
	var out []string
	for _, d := range c.kernel(ctx, t, n)[resource].Devices {
		out = append(out, fmt.Sprintf("/dev/drbd%d", d.Minor))
	}
	return out
}

func number(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil {
		t.Fatalf("%q is no number", text)
	}
	return n
}

// rollbackWhileAway: a resource goes back to a snapshot while one of its nodes has no power;
// that node has the same data once it is back.
func rollbackWhileAway(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeCopies(ctx, t, l)
	dev := c.device(ctx, t, l.Node(1), "vol")
	want := overwrite(ctx, t, l.Node(1), dev)
	c.allowSlowSnapshots(ctx, t)
	c.client(ctx, t, "snapshot", "create", "vol", "good")
	overwrite(ctx, t, l.Node(1), dev)
	c.awaitUnused(ctx, t, "vol")
	l.Node(3).PowerOff()
	c.await(ctx, t, "a controller that misses n3", func() (bool, string) {
		out := c.client(ctx, t, "--no-color", "node", "list")
		return strings.Contains(out, "OFFLINE"), out
	})
	c.client(ctx, t, "snapshot", "rollback", "vol", "good")
	c.awaitListed(ctx, t, "vol", 2)
	c.reads(ctx, t, want, 1, 2)
	do(t, l.Node(3).PowerOn(ctx))
	do(t, l.Node(3).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.reads(ctx, t, want, 1, 2, 3)
}

// cloneInUse: a volume is cloned while it is written to. What was synced before is in the copy,
// whose file system is whole, and the writing goes on.
func cloneInUse(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.client(ctx, t, "resource-group", "spawn-resources", replicas, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(2), "vol")
	want := script(ctx, t, l.Node(2), "dd if=/dev/urandom of=/mnt/before bs=1M count=8 conv=fsync status=none; sync; sha256sum </mnt/before")
	c.allowSlowSnapshots(ctx, t)
	c.client(ctx, t, "resource-definition", "clone", "vol", "copy")
	c.awaitWrites(ctx, t, l.Node(2))
	c.awaitDisks(ctx, t, "copy", upToDate, upToDate, upToDate)
	got := script(ctx, t, l.Node(3), "mkdir -p /run/copy && mount "+c.device(ctx, t, l.Node(3), "copy")+` /run/copy
sha256sum </run/copy/before
umount /run/copy
e2fsck -fn `+c.device(ctx, t, l.Node(3), "copy")+" >&2")
	if got != want {
		t.Errorf("the copy has %s, want %s", got, want)
	}
	c.stopLoad(ctx, t, l.Node(2))
	c.verify(ctx, t, l.Node(2), "vol")
}

// controllerKilledInSnapshot: the controller is killed while writes stand still for a snapshot.
// They go on before the limit, and once it is back nothing is left of the snapshot.
func controllerKilledInSnapshot(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.client(ctx, t, "resource-group", "spawn-resources", replicas, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	// A slow node keeps the others waiting, so that the controller dies in between.
	script(ctx, t, l.Node(3), `lvcreate=$(command -v lvcreate); rm $lvcreate
printf '#!/bin/sh\nsleep 4\nexec lvm lvcreate "$@"\n' >$lvcreate; chmod +x $lvcreate`)
	c.startLoad(ctx, t, l.Node(2), "vol")
	ended := make(chan error, 1)
	go func() {
		_, err := l.Node(1).Run(ctx, vm.BinaryClient, "snapshot", "create", "vol", "cut")
		ended <- err
	}()
	script(ctx, t, l.Node(2), `
for i in $(seq 600); do drbdsetup status vol --verbose | grep -q suspended:.*user && exit 0; sleep 0.05; done
echo "writes were never held back" >&2; exit 1`)
	do(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
	if err := <-ended; err == nil {
		t.Error("the snapshot was made although the controller was killed in between")
	}
	c.awaitWrites(ctx, t, l.Node(2))
	pause := number(t, script(ctx, t, l.Node(2), "cut -d' ' -f2 /run/load-count"))
	t.Logf("the longest pause between two writes was %d ms", pause)
	if time.Duration(pause)*time.Millisecond >= snapshotLimit {
		t.Errorf("writes stood still for %d ms", pause)
	}
	script(ctx, t, l.Node(3), "ln -sf $(command -v lvm) $(command -v lvcreate)")
	do(t, l.StartController(ctx))
	c.awaitOnline(ctx, t)
	for _, n := range l.Nodes() {
		c.await(ctx, t, "nothing left of the snapshot on "+n.Name(), func() (bool, string) {
			out := must(ctx, t, n, "lvs", "--noheadings", "-o", "lv_name", "vg")
			return !strings.Contains(out, "cut"), out
		})
	}
	c.stopLoad(ctx, t, l.Node(2))
	for _, n := range l.Nodes() {
		c.verify(ctx, t, n, "vol")
	}
}
