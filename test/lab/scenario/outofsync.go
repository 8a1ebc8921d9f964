package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// outOfSyncBlocks: the stale marks of one resource are cleared automatically and block no snapshot. The real
// differences of another one are reported, and stay until the user follows the doctor's advice.
func outOfSyncBlocks(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.allowSlowSnapshots(ctx, t)
	one, want := l.Node(1), map[string]string{}
	for _, name := range []string{"stale", "rotten"} {
		c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, name, "40M")
		c.awaitDisks(ctx, t, name, upToDate, upToDate, upToDate)
		overwrite(ctx, t, one, c.device(ctx, t, one, name))
		want[name] = backingSum(ctx, t, one, name)
	}
	// A second verification finds no difference and leaves the marks of the first, like a paused resync.
	const blocks = " bs=4k count=12 status=none "
	mustShell(ctx, t, one, "dd if=/dev/vg/stale_00000 of=/run/saved iflag=direct"+blocks+
		"\ndd if=/dev/urandom of=/dev/vg/stale_00000 oflag=direct"+blocks)
	c.verifyWith(ctx, t, one, "stale", "n2")
	mustShell(ctx, t, one, "dd if=/run/saved of=/dev/vg/stale_00000 oflag=direct"+blocks)
	c.verifyWith(ctx, t, one, "stale", "n2")
	if kib := markedKiB(ctx, t, l, "stale"); kib == 0 {
		t.Fatal("the scenario has produced no stale marks")
	}
	c.runCLI(ctx, t, "snapshot", "create", "stale", "snap")

	mustShell(ctx, t, one, "dd if=/dev/urandom of=/dev/vg/rotten_00000 oflag=direct bs=4k count=512 status=none")
	rotten := backingSum(ctx, t, one, "rotten")
	c.verifyWith(ctx, t, one, "rotten", "n2")
	c.verifyWith(ctx, t, one, "rotten", "n3")
	c.awaitOutput(ctx, t, "A scrub found that the replicas have different data", "status")
	if out, err := one.Run(ctx, vm.BinaryClient, "snapshot", "create", "rotten", "snap"); err == nil {
		t.Errorf("a snapshot of different replicas was taken: %s", out)
	}

	c.awaitNoMarks(ctx, t, "stale")
	a, b := backingSum(ctx, t, one, "rotten"), backingSum(ctx, t, l.Node(2), "rotten")
	if a != rotten || b != want["rotten"] {
		t.Fatal("a real difference was resolved automatically")
	}
	t.Logf("%s\n%s", c.outputOf(ctx, "status"), c.outputOf(ctx, "doctor", "rotten"))
	c.runCLI(ctx, t, "scrub", "start", "rotten", "--keep", "n2", "--wait")
	c.awaitNoMarks(ctx, t, "rotten")
	for name, sum := range want {
		for _, n := range l.Nodes() {
			if got := backingSum(ctx, t, n, name); got != sum {
				t.Errorf("%s has %s in %s, want %s", n.Name(), got, name, sum)
			}
		}
	}
	c.awaitOutput(ctx, t, "No problems found in", "doctor")
	c.runCLI(ctx, t, "snapshot", "create", "rotten", "snap")
}

// backingSum is the checksum of the data of a 40 MiB volume on one node's own disk.
func backingSum(ctx context.Context, t *testing.T, n *vm.Node, resource string) string {
	t.Helper()
	return mustShell(ctx, t, n, "dd if=/dev/vg/"+resource+"_00000 bs=1M count=40 iflag=direct status=none | sha256sum")
}

// verifyWith runs an online verification with one peer to its end.
func (c cluster) verifyWith(ctx context.Context, t *testing.T, n *vm.Node, resource, peer string) {
	t.Helper()
	mustRun(ctx, t, n, "drbdadm", "verify", resource+":"+peer+"/0")
	c.await(ctx, t, "the end of the verification", func() (bool, string) {
		out := mustRun(ctx, t, n, "drbdsetup", "status", resource, "--verbose")
		return !strings.Contains(out, "Verify"), out
	})
}

// markedKiB returns the total amount that DRBD has marked out of sync for a resource, over all nodes.
func markedKiB(ctx context.Context, t *testing.T, l *vm.Lab, resource string) (kib int) {
	t.Helper()
	for _, n := range l.Nodes() {
		for _, p := range pairsOf(ctx, t, n) {
			if p.resource == resource {
				kib += p.outOfSyncKiB
			}
		}
	}
	return kib
}

func (c cluster) awaitNoMarks(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	c.await(ctx, t, "no out-of-sync marks of "+resource, func() (bool, string) {
		kib := markedKiB(ctx, t, c.lab, resource)
		return kib == 0, fmt.Sprint(kib, " KiB")
	})
	c.awaitDisks(ctx, t, resource, upToDate, upToDate, upToDate)
}
