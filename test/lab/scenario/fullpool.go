package scenario

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// A thin pool fills up only if its volume group has no room, because the satellite extends it otherwise.
const (
	reserveFreeSpace = "lvcreate -qq -an -Zn -l 100%FREE -n reserve vg"
	releaseFreeSpace = "lvremove -qqy vg/reserve"
)

// smallPools starts Holdfast on thin pools that are created with the given lvcreate options. The kernel
// queues writes to a full pool for 15 seconds instead of 60 before it fails them.
func smallPools(ctx context.Context, t *testing.T, l *vm.Lab, options string) cluster {
	t.Helper()
	shellOnAll(ctx, t, l, `vgcreate -qq vg /dev/disk/by-id/virtio-$(hostname)-data1
lvcreate -qq --type thin-pool --zero n --chunksize 64k -n pool vg `+options+`
`+reserveFreeSpace+`
udevadm settle
echo 15 >/sys/module/dm_thin_pool/parameters/no_space_timeout`)
	c := cluster{lab: l}
	c.startDaemons(ctx, t)
	c.register(ctx, t)
	c.runCLI(ctx, t, "resource-group", "create", threeReplicaGroup, "--place-count", "3", "--storage-pool", pool)
	c.runCLI(ctx, t, "volume-group", "create", threeReplicaGroup)
	c.allowSlowSnapshots(ctx, t)
	return c
}

// fullData checks that snapshots and resources can be deleted in a full pool, and that the other nodes still
// take snapshots. It then fills all pools under an open device; following the doctor's advice must be enough
// to recover the data.
func fullData(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := smallPools(ctx, t, l, "-L 96M")
	one, three := l.Node(1), l.Node(3)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "120M")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "spare", "8M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	dev := c.device(ctx, t, one, "vol")
	want := overwrite(ctx, t, one, dev)
	c.runCLI(ctx, t, "snapshot", "create", "vol", "old")

	mustShell(ctx, t, three, `lvcreate -qq -V 200M -T vg/pool -n filler
dd if=/dev/zero of=/dev/vg/filler bs=1M oflag=direct status=none 2>/dev/null || true`)
	c.awaitOutput(ctx, t, "Storage pool thin on n3 is full", "status")
	c.runCLI(ctx, t, "snapshot", "create", "vol", "new")
	c.runCLI(ctx, t, "snapshot", "delete", "vol", "old")
	c.runCLI(ctx, t, "resource-definition", "delete", "spare")
	c.await(ctx, t, "deletions in the full pool", func() (bool, string) {
		left := strings.Join(c.volumes(ctx, t, three), ", ")
		return !strings.Contains(left, "spare") && !strings.Contains(left, "_old"), left
	})
	mustRun(ctx, t, one, "lvs", "vg/vol_00000_new")
	mustRun(ctx, t, three, "lvremove", "-y", "vg/filler")
	c.runCLI(ctx, t, "snapshot", "delete", "vol", "new")

	holdOpen(ctx, t, one, dev, "dd if=/dev/zero of="+dev+" bs=1M seek=16 oflag=direct")
	c.awaitOutput(ctx, t, "of storage pool thin is full", "doctor", "vol")
	c.awaitOutput(ctx, t, "Close the device on n1", "doctor", "vol")
	c.followAdvice(ctx, t, "vol")
	c.checkData(ctx, t, want, 1, 2, 3)
	overwrite(ctx, t, one, dev)
}

// fullMetadata fills the metadata of one pool under a volume in use. Following the doctor's advice must be
// enough to recover the replica.
func fullMetadata(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := smallPools(ctx, t, l, "-L 512M --poolmetadatasize 4M")
	one, three := l.Node(1), l.Node(3)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "spare", "8M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	dev := c.device(ctx, t, one, "vol")

	// Every thin device takes a block of metadata, even if it is empty.
	t.Log(mustShell(ctx, t, three, `for i in $(seq 1000 3000); do
dmsetup message vg-pool-tpool 0 "create_thin $i" 2>/dev/null || break; done
echo $i; dmsetup status vg-pool-tpool; dmesg | tail -5`))
	want := overwrite(ctx, t, one, dev)
	c.awaitOutput(ctx, t, "its metadata", "status")
	c.awaitOutput(ctx, t, "resource set-property n3 vol", "doctor", "vol")
	c.followAdvice(ctx, t, "vol")
	c.checkData(ctx, t, want, 1, 2, 3)
	if a, b := backingSum(ctx, t, one, "vol"), backingSum(ctx, t, three, "vol"); a != b {
		t.Errorf("the disks differ: %s and %s", a, b)
	}
	c.runCLI(ctx, t, "resource-definition", "delete", "spare")
}

// holdOpen starts a process that runs a command and then keeps the device open.
func holdOpen(ctx context.Context, t *testing.T, n *vm.Node, dev, command string) {
	t.Helper()
	mustShell(ctx, t, n, "setsid bash -c '"+command+"; exec sleep infinity' <>"+dev+
		" >/dev/null 2>&1 & echo $! >/run/holder")
}

// followAdvice makes room in the volume groups, as a new disk would. It then carries out the doctor's advice, and
// nothing else, until all replicas are UpToDate.
func (c cluster) followAdvice(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	t.Logf("%s\n%s", c.outputOf(ctx, "status"), c.outputOf(ctx, "doctor", resource))
	shellOnAll(ctx, t, c.lab, releaseFreeSpace)
	var done []advice
	c.await(ctx, t, "recovery by the doctor's advice", func() (bool, string) {
		for _, a := range c.advice(ctx, t, resource) {
			if !slices.Contains(done, a) {
				c.follow(ctx, t, a)
				done = append(done, a)
			}
		}
		out := c.outputOf(ctx, "doctor", resource)
		return strings.Contains(out, "no problems found"), out
	})
	c.awaitDisks(ctx, t, resource, upToDate, upToDate, upToDate)
}

var quotedLVMCommand = regexp.MustCompile(`'(lv[^']+)'`)

func (c cluster) follow(ctx context.Context, t *testing.T, a advice) {
	t.Helper()
	t.Logf("following advice on %q: %s %s", a.Node, a.Text, a.Command)
	if a.Node == "" {
		c.runCLI(ctx, t, strings.Fields(a.Command)[1:]...)
		return
	}
	n := c.lab.Nodes()[slices.IndexFunc(c.lab.Nodes(), func(n *vm.Node) bool { return n.Name() == a.Node })]
	if strings.HasPrefix(a.Text, "Close the device") {
		mustShell(ctx, t, n, "kill -- -$(cat /run/holder); while kill -0 $(cat /run/holder) 2>/dev/null; "+
			"do sleep 0.1; done")
	}
	offline := strings.HasPrefix(a.Text, "Stop the satellite")
	if offline {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
		mustRun(ctx, t, n, "drbdadm", "down", "all")
	}
	for _, m := range quotedLVMCommand.FindAllStringSubmatch(a.Text, -1) {
		mustShell(ctx, t, n, m[1])
	}
	mustShell(ctx, t, n, a.Command)
	if offline {
		noError(t, n.StartSatellite(ctx))
		c.awaitOnline(ctx, t)
	}
}
