package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
	"github.com/holdfast-storage/holdfast/test/speed"
)

const (
	// scrubWriter rewrites the first 2 MiB of $dev, and reads each write back. It keeps /run/model equal to what
	// the first 40 MiB of the device should hold.
	scrubWriter = `
head -c 40M /dev/urandom >/run/model; dd if=/run/model of=$dev bs=1M oflag=direct status=none
cat >/run/writer.sh <<'END'
exec 3<>$1; n=0
while [ -e /run/writing ]; do
	dd if=/dev/urandom of=/run/model bs=1M count=2 conv=notrunc status=none
	dd if=/run/model of=$1 bs=64k count=32 oflag=direct status=none
	dd if=$1 bs=1M count=2 iflag=direct status=none | cmp -n 2M - /run/model
	n=$((n+1))
done
echo $n >/run/rounds
END
touch /run/writing; setsid bash -e /run/writer.sh $dev >/run/writer.log 2>&1 </dev/null &
echo $! >/run/writer.pid`
	stopScrubWriter = `rm /run/writing; while kill -0 $(cat /run/writer.pid) 2>/dev/null; do sleep 0.1; done
cat /run/writer.log >&2; cat /run/rounds`
)

// scrubAndRepair corrupts backing devices while n1 writes, and compares all disks with the writer's model.
func scrubAndRepair(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.allowSlowSnapshots(ctx, t)
	one := l.Node(1)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	mustShell(ctx, t, one, "dev="+c.device(ctx, t, one, "vol")+strings.Replace(scrubWriter, "done", "sleep 2; done", 1))
	corrupt := func(node, block int) {
		mustShell(ctx, t, l.Node(node),
			fmt.Sprintf("dd if=/dev/urandom of=/dev/vg/vol_00000 bs=4k seek=%d count=3 oflag=direct", block))
	}
	c.scrub(ctx, t, "clean []")
	corrupt(1, 10237)
	c.scrub(ctx, t, "repaired [n1]")
	corrupt(2, 513) // next to the blocks that are being written
	c.scrub(ctx, t, "repaired [n2]", "--online")

	corrupt(1, 9000)
	corrupt(2, 9001)
	c.scrub(ctx, t, "different []")
	c.awaitOutput(ctx, t, "the replicas have different data", "status")
	// n3 misses writes, and is resynced from a damaged replica. That must not include the damaged blocks.
	noError(t, l.Isolate(ctx, 3))
	c.awaitOutput(ctx, t, "Connecting", "resource", "list")
	noError(t, l.Heal(ctx))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.scrub(ctx, t, "different []", "--keep", "n3") // DRBD would resync n1 and n2 from each other
	c.runCLI(ctx, t, "resource", "delete", "n2", "vol")
	c.scrub(ctx, t, "repaired [n1]", "--keep", "n3")
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	corrupt(3, 9002)
	c.scrub(ctx, t, "different []") // n2 is a copy, and does not vote
	c.scrub(ctx, t, "repaired [n3]", "--keep", "n1")
	c.awaitNoMarks(ctx, t, "vol")

	t.Logf("the writer verified %s rounds", mustShell(ctx, t, one, stopScrubWriter))
	want := mustShell(ctx, t, one, "sha256sum </run/model")
	for _, n := range l.Nodes() {
		if got := backingSum(ctx, t, n, "vol"); got != want {
			t.Errorf("%s has %s, want %s", n.Name(), got, want)
		}
	}
	t.Log(c.outputOf(ctx, "status"))
}

// scrub scrubs the resource "vol", and checks the outcome and the repaired nodes.
func (c cluster) scrub(ctx context.Context, t *testing.T, want string, options ...string) {
	t.Helper()
	var out string
	c.await(ctx, t, "the controller to see healthy replicas", func() (bool, string) {
		out = c.outputOf(ctx, append([]string{"scrub", "start", "vol", "--wait"}, options...)...)
		return !strings.Contains(out, "Cannot scrub"), out
	})
	t.Logf("%s\n%s", out, c.outputOf(ctx, "scrub", "status", "vol"))
	var status struct {
		Last struct {
			Outcome string
			Targets []string
		}
	}
	noError(t, json.Unmarshal([]byte(c.runCLI(ctx, t, "-m", "scrub", "status", "vol")), &status))
	got := fmt.Sprintf("%s %v", status.Last.Outcome, status.Last.Targets)
	if got != want || strings.Contains(out, "did not finish") {
		t.Fatalf("the result is %q, want %q", got, want)
	}
}

// benchScrub compares the scrub of a 1 TiB thin volume that has 1 GiB of data with reading that data.
func benchScrub(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.allowSlowSnapshots(ctx, t)
	// By default, a pool may be oversubscribed 20 times.
	noError(t, l.Each(ctx, func(ctx context.Context, n *vm.Node) error { return n.GrowDisk(ctx, 2, 64<<30) }))
	shellOnAll(ctx, t, l, `vgcreate -qq large /dev/disk/by-id/virtio-$(hostname)-data2
lvcreate -qq --type thin-pool --zero n -L 60G -n pool large`)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", n.Name(), "large", "large/pool")
	}
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "1T")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "vol", "--storage-pool", "large")
	measure := func(script string) float64 {
		start := time.Now()
		mustShell(ctx, t, l.Node(1), script)
		return time.Since(start).Seconds()
	}
	measure(`head -c 64M /dev/urandom >/run/data
for i in $(seq 0 15); do dd if=/run/data of=/dev/drbd/by-res/vol/0 bs=4M seek=$((16*i)) oflag=direct; done`)
	read := measure("dd if=/dev/large/vol_00000 of=/dev/null bs=1M count=1024")
	scrub := measure("holdfast scrub start vol --wait")
	t.Logf("reading: %.1f s; scrub: %.1f s; ratio: %.2f", read, scrub, scrub/read)
	speed.AtMost(t, "duration of a scrub relative to reading its data", scrub/read, 2)

	// Compare would read the whole TiB, which takes hours. Check the part that was written instead.
	want := mustShell(ctx, t, l.Node(1), "for i in $(seq 16); do cat /run/data; done | cksum")
	for i, got := range c.onEach(ctx, t, "dd if=/dev/large/vol_00000 bs=4M count=256 iflag=direct | cksum") {
		if got != want {
			t.Errorf("%s has %s, want %s", l.Node(i+1).Name(), got, want)
		}
	}
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitDisks(ctx, t, "vol", "", "")
}
