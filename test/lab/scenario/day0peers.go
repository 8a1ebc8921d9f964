package scenario

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// logBitmapUUIDs logs the bitmap UUIDs and the flags of the first node IDs, and of the last.
func (v sparseVolume) logBitmapUUIDs(ctx context.Context, t *testing.T, n *vm.Node, when string) {
	t.Helper()
	t.Logf("%s, on %s:\n%s", when, n.Name(), mustShell(ctx, t, n, "drbdmeta --force - v09 /dev/vg/"+v.name+
		`_00000 internal dump-md 2>/dev/null | grep -E -A4 '^(peer\[([0-4]|31)\]|node-id)' | tr -d '\n\t' |
sed 's/peer\[/\n&/g'`))
}

// day0Peers checks that the UUID of a day-0 bitmap does not mislead the disks that have not asked for it: one of the
// first disks that misses the first write, and a disk with old content that gets the node ID of a deleted one.
func day0Peers(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n1, n2, n3 := bringUpReplicated(ctx, t, l), l.Node(1), l.Node(2), l.Node(3)
	v := sparseVolume{"vol", 640}
	c.defineResource(ctx, t, v.name, fmt.Sprint(v.sizeMiB, "M"), "drbd,storage")
	c.runCLI(ctx, t, "resource-definition", "set-property", v.name, "DrbdOptions/ExactSize", "true")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "n3", v.name, "--storage-pool", pool)
	c.awaitDisks(ctx, t, v.name, upToDate, upToDate, upToDate)
	v.logBitmapUUIDs(ctx, t, n1, "before the first write")
	n2.PowerOff()
	c.fill(ctx, t, v, n1)
	v.logBitmapUUIDs(ctx, t, n1, "after the first write")
	noError(t, n2.PowerOn(ctx))
	noError(t, n2.StartSatellite(ctx))
	c.awaitDisks(ctx, t, v.name, upToDate, upToDate, upToDate)
	v.checkCopy(ctx, t, n1, n2)

	c.runCLI(ctx, t, "resource-definition", "set-property", v.name, "DrbdOptions/auto-add-quorum-tiebreaker", "false")
	c.runCLI(ctx, t, "resource", "delete", "n3", v.name)
	mustShell(ctx, t, n3, "dd if=<(yes) of="+n3.Disk(2)+" bs=1M count=700 iflag=fullblock oflag=direct status=none\n"+
		"vgcreate -qq thickvg "+n3.Disk(2))
	v.logBitmapUUIDs(ctx, t, n1, "after the deletion")
	c.runCLI(ctx, t, "storage-pool", "create", "lvm", "n3", "thick", "thickvg")
	c.runCLI(ctx, t, "storage-pool", "set-property", "n3", "thick", "StorDriver/WipeNewVolumes", "false")
	c.runCLI(ctx, t, "resource-definition", "set-property", v.name, "AllowMixingStoragePoolDriver", "true")
	c.runCLI(ctx, t, "resource-definition", "drbd-options", v.name, "--c-max-rate", "16M") // time to reconnect
	c.runCLI(ctx, t, "resource", "create", "n3", v.name, "--storage-pool", "thick")
	// The new disk has taken the UUID for its node ID from its first source, and shows it in the next handshakes.
	mustShell(ctx, t, n3, `timeout 200 bash -c 'until drbdsetup status | grep -q "done:[1-9][0-9]"; do sleep 0.2; done'
drbdadm disconnect vol; drbdadm connect vol`)
	c.awaitSynced(ctx, t, v, n3, time.Now())
	c.awaitDisks(ctx, t, v.name, upToDate, upToDate, upToDate)
	const readData = "dd bs=1M count=640 iflag=direct status=none if=/dev/%s/vol_00000 | cksum"
	want := mustShell(ctx, t, n1, fmt.Sprintf(readData, "vg"))
	if got := mustShell(ctx, t, n3, fmt.Sprintf(readData, "thickvg")); got != want {
		t.Errorf("the thick disk has the checksum %s, want %s", got, want)
	}
}
