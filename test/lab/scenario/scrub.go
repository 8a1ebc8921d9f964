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
	one := l.Node(1)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	mustShell(ctx, t, one, "dev="+c.device(ctx, t, one, "vol")+scrubWriter)
	corrupt := func(node, block int) {
		mustShell(ctx, t, l.Node(node),
			fmt.Sprintf("dd if=/dev/urandom of=/dev/vg/vol_00000 bs=4k seek=%d count=3 oflag=direct", block))
	}
	// The rate limit divides the volume into two ranges.
	c.runCLI(ctx, t, "controller", "set-property", "Scrub/MaxRate", "770")
	c.scrub(ctx, t, "clean []")
	c.runCLI(ctx, t, "controller", "set-property", "Scrub/MaxRate", "0")
	corrupt(2, 10237)
	c.scrub(ctx, t, "repaired [n2]")
	corrupt(1, 2000)
	c.scrub(ctx, t, "repaired [n1]")
	c.awaitNoMarks(ctx, t, "vol")

	corrupt(1, 9000)
	corrupt(2, 9001)
	c.scrub(ctx, t, "different []")
	c.awaitOutput(ctx, t, "the replicas have different data", "status")
	c.scrub(ctx, t, "repaired [n1 n2]", "--keep", "n3")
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
	out := c.outputOf(ctx, append([]string{"scrub", "start", "vol", "--wait"}, options...)...)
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

// benchScrub compares the duration of a scrub with that of a bare online verification. The target is a ratio of 1.1.
func benchScrub(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "512M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	measure := func(script string) float64 {
		start := time.Now()
		mustShell(ctx, t, l.Node(1), script)
		return time.Since(start).Seconds()
	}
	bare := measure(`drbdadm -c /var/lib/linstor.d/vol.res verify vol
while drbdsetup status vol | grep Verify; do sleep 1; done`)
	scrub := measure("holdfast scrub start vol --wait")
	t.Logf("drbdadm verify: %.1f s; scrub: %.1f s; ratio: %.2f", bare, scrub, scrub/bare)
	speed.AtMost(t, "duration of a scrub relative to drbdadm verify", scrub/bare, 1.1)
}
