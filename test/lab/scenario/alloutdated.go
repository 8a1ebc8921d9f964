package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// allOutdated tests resources whose replicas are all online and identical, but Outdated. No newer data can
// exist, so the doctor must make them UpToDate again: with and without a diskless replica, and with stale
// out-of-sync marks between two of three nodes.
func allOutdated(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "three", "40M")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "two", "40M")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "marked", "40M")
	c.awaitDisks(ctx, t, "three", upToDate, upToDate, upToDate)
	c.awaitDisks(ctx, t, "marked", upToDate, upToDate, upToDate)
	c.awaitListed(ctx, t, "two", 2)
	diskful := map[string][]*vm.Node{"three": l.Nodes(), "marked": l.Nodes(), "two": c.diskfulNodes(ctx, t, "two")}
	want := map[string]string{}
	for name, nodes := range diskful {
		want[name] = overwrite(ctx, t, nodes[0], c.device(ctx, t, nodes[0], name))
	}
	for _, n := range diskful["three"] {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	}
	c.markStale(ctx, t, l.Node(2), "marked", "n3")
	for name, nodes := range diskful {
		for _, n := range nodes {
			minor := strings.TrimPrefix(c.device(ctx, t, n, name), "/dev/drbd")
			mustRun(ctx, t, n, "drbdsetup", "down", name)
			mustRun(ctx, t, n, "drbdmeta", "--force", minor, "v09", "/dev/vg/"+name+"_00000", "internal", "outdate")
		}
	}
	// The handshake of a new connection clears the marks; the handshake for a disk that is attached later
	// does not.
	mustRun(ctx, t, l.Node(1), "drbdadm", "up", "marked")
	mustRun(ctx, t, l.Node(2), "drbdadm", "up", "marked")
	mustShell(ctx, t, l.Node(3), "drbdadm adjust --skip-disk marked; drbdsetup wait-connect-resource marked")
	noError(t, l.StartSatellites(ctx))
	for name, nodes := range diskful {
		for _, n := range nodes {
			c.await(ctx, t, "UpToDate data of "+name+" on "+n.Name(), func() (bool, string) {
				out, _ := n.Shell(ctx, "drbdsetup status "+name)
				return strings.Count(out, ":UpToDate") == len(nodes) && !strings.Contains(out, "replication:"), out
			})
		}
		for _, n := range diskful["three"] {
			if got := deviceChecksum(ctx, t, n, c.device(ctx, t, n, name)); got != want[name] {
				t.Errorf("%s reads %s of %s, want %s", n.Name(), got, name, want[name])
			}
		}
		if log := c.lab.Node(1).DaemonLog(ctx, vm.BinaryController, 100); !strings.Contains(log,
			"action=mark-up-to-date res="+name) {
			t.Errorf("the doctor did not repair %s:\n%s", name, log)
		}
	}
}

// markStale leaves out-of-sync marks between two nodes whose data is equal: the first block of the
// node's disk differs only during a verification.
func (c cluster) markStale(ctx context.Context, t *testing.T, n *vm.Node, resource, peer string) {
	t.Helper()
	disk := "/dev/vg/" + resource + "_00000"
	const block = " bs=4k count=1 status=none"
	mustShell(ctx, t, n, "dd iflag=direct if="+disk+" of=/run/block"+block+
		"; dd oflag=direct if=/dev/urandom of="+disk+block)
	c.verifyWith(ctx, t, n, resource, peer)
	mustShell(ctx, t, n, "dd oflag=direct if=/run/block of="+disk+block)
	if markedKiB(ctx, t, c.lab, resource) == 0 {
		t.Fatal("the verification marked nothing")
	}
}

// diskfulNodes returns the nodes that have a diskful replica of a resource.
func (c cluster) diskfulNodes(ctx context.Context, t *testing.T, resource string) []*vm.Node {
	t.Helper()
	var out []*vm.Node
	for i := 1; i <= 3; i++ {
		if lvs := mustShell(ctx, t, c.lab.Node(i), "lvs --noheadings -o lv_name vg"); strings.Contains(lvs,
			resource+"_00000") {
			out = append(out, c.lab.Node(i))
		}
	}
	return out
}
