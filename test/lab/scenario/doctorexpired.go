package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// expiredDiscard checks that a request to discard data expires if the survivor is unreachable. When the
// network recovers, the expired request must not discard anything, and the user can choose the other
// survivor.
func expiredDiscard(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	one, two := l.Node(1), l.Node(2)
	for _, n := range []*vm.Node{one, two} {
		c.runCLI(ctx, t, "node", "interface", "create", n.Name(), "repl", n.Addr(vm.NetB))
		c.runCLI(ctx, t, "node", "set-property", n.Name(), "PrefNic", "repl")
	}
	c.defineResource(ctx, t, "vol", "64M", "drbd,storage")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-quorum", "disabled")
	c.placeReplica(ctx, t, "vol", one)
	c.placeReplica(ctx, t, "vol", two)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	dev := c.device(ctx, t, one, "vol")
	mustShell(ctx, t, one, "mkfs.ext4 -q "+dev+" && mount "+dev+" /mnt && echo before >/mnt/data && umount /mnt")
	setReplicationLink := func(state string) {
		mustShell(ctx, t, one,
			"ip link set dev $(ip -o address | grep -F '"+one.Addr(vm.NetB)+"/' | cut -d' ' -f2) "+state)
	}
	state := func(n *vm.Node) string {
		out, _ := n.Shell(ctx, "drbdadm -c /var/lib/linstor.d/vol.res cstate vol 2>&1")
		return strings.TrimSpace(out)
	}
	awaitState := func(n *vm.Node, want string) {
		c.await(ctx, t, n.Name()+" being "+want, func() (bool, string) { s := state(n); return s == want, s })
	}
	setReplicationLink("down")
	for _, n := range []*vm.Node{one, two} {
		awaitState(n, "Connecting")
		mustShell(ctx, t, n, "mount "+dev+" /mnt && echo from-"+n.Name()+" >/mnt/data && umount /mnt")
	}
	setReplicationLink("up")
	c.await(ctx, t, "the doctor to offer both survivors", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "doctor", "vol")
		return strings.Contains(out, "--survivor n1") && strings.Contains(out, "--survivor n2"), out
	})
	awaitState(one, "StandAlone")
	setReplicationLink("down")
	t.Log(c.runCLI(ctx, t, "--no-color", "doctor", "vol", "--survivor", "n2"))
	awaitState(one, "Connecting")
	mustShell(ctx, t, one, "sleep 280") // the request expires after five minutes
	c.await(ctx, t, "the request to expire", func() (bool, string) {
		log := one.DaemonLog(ctx, vm.BinarySatellite, 100)
		return strings.Contains(log, "cancel discarding local data"), log
	})
	setReplicationLink("up")
	c.await(ctx, t, "the doctor to offer both survivors again", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "doctor", "vol")
		return strings.Contains(out, "--survivor n1") && strings.Contains(out, "--survivor n2"), out
	})
	// Canceling the request reconnects the nodes. During that handshake the doctor briefly sees no split
	// brain.
	c.await(ctx, t, "the choice of the survivor", func() (bool, string) {
		out, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "doctor", "vol", "--survivor", "n1")
		return err == nil, out
	})
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	for _, n := range []*vm.Node{one, two} {
		if got := mustShell(ctx, t, n, "mount -o ro "+dev+" /mnt && cat /mnt/data; umount /mnt"); got != "from-n1" {
			t.Errorf("%s reads %q, want the survivor's data", n.Name(), got)
		}
	}
}
