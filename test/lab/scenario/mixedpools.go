package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// mixedPools replicates between thin pools and a thick pool with larger extents and stale content. The
// devices must have the same size and data, also after a discard and a resize.
func mixedPools(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	mustShell(ctx, t, l.Node(2), "dd if=/dev/urandom of="+l.Node(2).Disk(2)+" bs=1M count=128 seek=1 status=none\n"+
		"vgcreate -qq --physicalextentsize 32m thickvg "+l.Node(2).Disk(2))
	c.runCLI(ctx, t, "storage-pool", "create", "lvm", "n2", "thick", "thickvg")
	c.defineResource(ctx, t, "vol", "37M", "drbd,storage")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/ExactSize", "true")
	c.placeReplica(ctx, t, "vol", l.Node(1))
	if out, err := c.client(ctx, "resource", "create", "n2", "vol", "--storage-pool", "thick"); err == nil ||
		!strings.Contains(out, "AllowMixingStoragePoolDriver") {
		t.Fatalf("mixing was not refused with the property that allows it: %v\n%s", err, out)
	}
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "AllowMixingStoragePoolDriver", "true")
	r := c.newRegions(ctx, t, l.Node(1))
	r.write(ctx, t, l.Node(1), 36)
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", "thick")
	c.placeReplica(ctx, t, "vol", l.Node(3))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	r.write(ctx, t, l.Node(2), 0)
	r.write(ctx, t, l.Node(2), 1)
	mustShell(ctx, t, l.Node(1), "blkdiscard -f -o 1M -l 1M "+r.device)
	delete(r.sums, 1) // undefined, but Compare requires it to be the same on all nodes
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/ExactSize", "")
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "71M")
	sizes := map[string]bool{}
	for _, n := range l.Nodes() {
		c.awaitScript(ctx, t, n, "the new size", "[ $(blockdev --getsize64 "+r.device+") -ge $((71<<20)) ]")
		sizes[mustRun(ctx, t, n, "blockdev", "--getsize64", r.device)] = true
	}
	if len(sizes) != 1 {
		t.Errorf("the sizes differ: %v", sizes)
	}
	r.write(ctx, t, l.Node(3), 70)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	r.check(ctx, t, l.Nodes()...)
}
