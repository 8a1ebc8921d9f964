package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// staleClient lets a diskless Primary return after another node has used its volume and closed it again. Its suspended
// write must not reach the disks. If no other node has used the volume, that write must complete.
func staleClient(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, client, disks := twoReplicasAndClient(ctx, t, l), l.Node(1), []*vm.Node{l.Node(2), l.Node(3)}
	device := c.device(ctx, t, client, "vol")
	// As on Kubernetes. Otherwise only an application that stays idle during the partition could go on.
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--on-no-data-accessible", "suspend-io")
	connect := func(isOn bool) {
		for _, n := range disks {
			setRoute(ctx, t, client, n, isOn)
		}
	}
	awaitLost := func(n *vm.Node, peers int) {
		c.await(ctx, t, n.Name()+" to notice the partition", func() (bool, string) {
			out, _ := n.Shell(ctx, "drbdsetup status vol")
			return strings.Count(out, "connection:Connecting") == peers && !strings.Contains(out, ":Consistent"), out
		})
	}
	// cutOff leaves the client with a suspended write, or with a writer that was running.
	cutOff := func(isUnderLoad bool) {
		mustShell(ctx, t, client, "setsid sleep infinity <>"+device+" >/dev/null 2>&1 & echo $! >/run/holder")
		overwrite(ctx, t, client, device)
		c.awaitOnline(ctx, t)
		write := "dd if=/dev/zero of=" + device + " bs=4k count=1 oflag=direct"
		if isUnderLoad {
			mustShell(ctx, t, client,
				"setsid -w sh -c 'while [ -e /run/holder ] && "+write+"; do :; done &' &>/dev/null")
		}
		connect(false)
		awaitLost(client, 2)
		awaitLost(disks[0], 1)
		mustShell(ctx, t, client, "rm -f /run/written; setsid -w sh -c '"+write+" && touch /run/written &' &>/run/out")
		mustShell(ctx, t, client, "pidof dd")
	}
	const release = "kill $(cat /run/holder); rm /run/holder"
	for _, isUnderLoad := range []bool{false, true} {
		cutOff(isUnderLoad)
		want := overwrite(ctx, t, disks[0], device)
		connect(true)
		c.awaitOnline(ctx, t)
		// There is no event to wait for. That is more than two attempts of DRBD to connect.
		mustShell(ctx, t, client, "sleep 25")
		if out := mustShell(ctx, t, client, "drbdsetup status vol; ls /run"); strings.Contains(out, "written") ||
			strings.Contains(out, "peer-disk:") {
			t.Fatalf("the client has returned (under load: %t):\n%s", isUnderLoad, out)
		}
		const option = "on-suspended-primary-outdated"
		c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--"+option, "force-secondary")
		c.awaitScript(ctx, t, client, "the demotion", "[ $(drbdsetup role vol) = Secondary ]")
		c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--unset-"+option)
		mustShell(ctx, t, client, release)
		c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
		if got := deviceChecksum(ctx, t, disks[0], device); got != want {
			t.Fatalf("the client has overwritten newer data (under load: %t)", isUnderLoad)
		}
		c.awaitScript(ctx, t, client, "the client to be usable", "dd if="+device+" of=/dev/null count=1 iflag=direct")

		cutOff(isUnderLoad) // without a failover, it goes on
		connect(true)
		c.awaitScript(ctx, t, client, "the suspended write", "cat /run/out; [ -e /run/written ]")
		mustShell(ctx, t, client, release)
		c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	}
}
