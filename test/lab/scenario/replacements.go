package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// replacementsWhileOffline isolates a writing Primary, which can make its DRBD counters wrap around, and adds
// a replacement replica to several resources while that node is offline.
func replacementsWhileOffline(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	names, sums := []string{"vol", "second", "third"}, map[string]string{}
	for _, name := range names {
		c.defineResource(ctx, t, name, "40M", "drbd,storage")
		c.runCLI(ctx, t, "resource", "create", "n1", "n2", "n3", name, "--storage-pool", pool)
		c.awaitDisks(ctx, t, name, upToDate, upToDate, upToDate, "")
		sums[name] = overwrite(ctx, t, l.Node(1), c.device(ctx, t, l.Node(1), name))
	}
	// The writer rewrites the existing data, so the checksum is the same no matter when it is interrupted.
	dev := c.device(ctx, t, l.Node(2), "vol")
	mustShell(ctx, t, l.Node(2), "dd if="+dev+" of=/run/head bs=64k count=16 status=none; touch /run/write\n"+
		"setsid bash -c 'while [ -e /run/write ] && dd if=/run/head of="+dev+
		" bs=4k oflag=direct; do :; done' >/dev/null 2>&1 &")
	c.await(ctx, t, "a Primary on n2", func() (bool, string) {
		r := c.drbdStatus(ctx, t, l.Node(2))["vol"]
		return r.Role == "Primary", fmt.Sprint(r)
	})
	noError(t, l.Isolate(ctx, 2))
	c.awaitOutput(ctx, t, "OFFLINE", "node", "list")

	for _, name := range names {
		c.runCLI(ctx, t, "resource", "create", "n4", name, "--storage-pool", pool, "--async")
	}
	for _, name := range names {
		c.await(ctx, t, "the replacement replica of "+name, func() (bool, string) {
			r := c.drbdStatus(ctx, t, l.Node(4))[name]
			return strings.HasPrefix(r.disk(), upToDate), fmt.Sprint(r)
		})
		if got := deviceChecksum(ctx, t, l.Node(4), c.device(ctx, t, l.Node(4), name)); got != sums[name] {
			t.Errorf("n4 reads %s from %s, want %s", got, name, sums[name])
		}
	}
	if out := c.outputOf(ctx, "status") + c.outputOf(ctx, "resource", "list"); strings.Contains(out, "Error") ||
		strings.Contains(out, "no longer replicate") {
		t.Errorf("healthy replicas are reported as failed:\n%s", out)
	}
	t.Logf("counters of the isolated Primary:\n%s", mustShell(ctx, t, l.Node(2),
		"rm /run/write; drbdsetup events2 --now --statistics vol | grep -o 'ap-in-flight:[0-9]*'"))
	mustRun(ctx, t, l.Node(2), "drbdsetup", "secondary", "vol", "--force=yes")

	noError(t, l.Heal(ctx))
	c.awaitOnline(ctx, t)
	for _, name := range names {
		c.awaitDisks(ctx, t, name, upToDate, upToDate, upToDate, upToDate)
	}
	c.survivesWrappedCounter(ctx, t, l.Node(2))
}

// wrapCounters replaces drbdsetup with a script that always prints the wrapped counter, which the kernel
// produces only now and then.
const wrapCounters = `
real=$(command -v drbdsetup); mv $real $real.real
cat >$real <<END
#!/bin/bash
set -o pipefail
case "\$*" in
events2*--now*|status*--json*) $real.real "\$@" | sed -E 's/(ap-in-flight"?: ?)[0-9]+/\118446744073709551608/' ;;
*) exec $real.real "\$@" ;;
esac
END
chmod +x $real
drbdsetup events2 --now --statistics | grep -c ap-in-flight:18446744073709551608`

// survivesWrappedCounter checks that a node with a wrapped counter still changes and snapshots its replicas.
func (c cluster) survivesWrappedCounter(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	mustShell(ctx, t, n, wrapCounters)
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "--max-buffers", "4321", "second")
	mustShell(ctx, t, n, "drbdsetup show second | grep -c 4321")
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "snapshot", "create", "third", "snap")
	mustRun(ctx, t, n, "lvs", "vg/third_00000_snap")
}
