package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// splitBrain lets two partitioned nodes write. The doctor must offer both as the survivor, and afterward both
// must have the data of the chosen one. The discarded data must be preserved exactly in a snapshot.
func splitBrain(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	one, two := l.Node(1), l.Node(2)
	c.defineResource(ctx, t, "vol", "64M", "drbd,storage")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-quorum", "disabled")
	c.placeReplica(ctx, t, "vol", one)
	c.placeReplica(ctx, t, "vol", two)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	dev := c.device(ctx, t, one, "vol")
	mustShell(ctx, t, one, "mkfs.ext4 -q "+dev+" && mount "+dev+" /mnt && echo before >/mnt/data && umount /mnt")
	if out := c.runCLI(ctx, t, "--no-color", "doctor", "vol"); !strings.Contains(out, "no problems found") {
		t.Errorf("the doctor reports a problem for a healthy resource:\n%s", out)
	}
	noError(t, l.Partition(ctx, 1, 2))
	for _, n := range []*vm.Node{one, two} {
		c.await(ctx, t, "the lost connection on "+n.Name(), func() (bool, string) {
			out, _ := n.Shell(ctx, "drbdadm cstate vol 2>&1")
			return !strings.Contains(out, "Connected"), out
		})
		mustShell(ctx, t, n, "mount "+dev+" /mnt && echo from-"+n.Name()+
			" >/mnt/data && dd if=/dev/urandom of=/mnt/more bs=1M count=4 conv=fsync status=none && umount /mnt")
	}
	noError(t, l.Heal(ctx))
	c.awaitOnline(ctx, t)
	c.await(ctx, t, "the doctor to offer both survivors", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "doctor", "vol")
		return strings.Contains(out, "--survivor n1") && strings.Contains(out, "--survivor n2"), out
	})
	t.Logf("doctor:\n%s\nDRBD status: %s", c.runCLI(ctx, t, "--no-color", "doctor", "vol"),
		mustShell(ctx, t, one, "drbdsetup status vol --verbose"))
	sum := func(n *vm.Node, lv string) string {
		return mustShell(ctx, t, n, "dd if=/dev/vg/"+lv+" bs=1M count=64 iflag=direct status=none | sha256sum")
	}
	before := sum(one, "vol_00000")
	c.runCLI(ctx, t, "doctor", "vol", "--survivor", "n2")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	snap := mustShell(ctx, t, one, "lvs --noheadings -o lv_name vg | tr -d ' ' | grep ^vol_00000_before-heal-")
	if got := mustShell(ctx, t, one,
		"lvs --noheadings -o lv_attr,pool_lv,origin,lv_tags vg/"+snap); !strings.Contains(got,
		"holdfast.uuid.") || !strings.Contains(got, "vol_00000") {
		t.Errorf("the snapshot is %s", got)
	}
	mustShell(ctx, t, one, "lvchange -ay -K vg/"+snap)
	if got := sum(one, snap); got != before {
		t.Errorf("the snapshot of the discarded replica has checksum %s, but its device had %s", got, before)
	}
	if got := mustShell(ctx, t, one,
		"mount -t ext4 -o ro,noload /dev/vg/"+snap+" /mnt && cat /mnt/data; umount /mnt"); got != "from-n1" {
		t.Errorf("the snapshot reads %q, want the discarded data", got)
	}
	if out := c.runCLI(ctx, t, "--no-color", "snapshot", "list"); !strings.Contains(out, "Successful") ||
		!strings.Contains(out, "before-heal-") {
		t.Errorf("the snapshot is not listed:\n%s", out)
	}
	for _, n := range []*vm.Node{one, two} {
		if got := mustShell(ctx, t, n, "mount -o ro "+dev+" /mnt && cat /mnt/data; umount /mnt"); got != "from-n2" {
			t.Errorf("%s reads %q, want the survivor's data", n.Name(), got)
		}
	}
	if a, b := sum(one, "vol_00000"), sum(two, "vol_00000"); a != b {
		t.Errorf("the devices differ after the resync: %s and %s", a, b)
	}
	c.deleteSafetySnapshot(ctx, t, one, snap)
}

// deleteSafetySnapshot deletes the snapshot of the discarded data, after which the doctor must find no problem.
func (c cluster) deleteSafetySnapshot(ctx context.Context, t *testing.T, n *vm.Node, snap string) {
	t.Helper()
	c.runCLI(ctx, t, "snapshot", "delete", "vol", strings.TrimPrefix(snap, "vol_00000_"))
	c.await(ctx, t, "the removal of the snapshot", func() (bool, string) {
		out, _ := n.Shell(ctx, "lvs --noheadings -o lv_name vg")
		return !strings.Contains(out, "before-heal-"), out
	})
	c.await(ctx, t, "the doctor to report no problems", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "doctor", "vol")
		return strings.Contains(out, "no problems found"), out
	})
}
