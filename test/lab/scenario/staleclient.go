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

// zoneReturns cuts off a zone with a diskless Primary and one disk, which stay connected to each other. The majority
// uses the volume and closes it. When the zone returns, the suspended writes must not reach the newer data.
func zoneReturns(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, client, majority := bringUpZones(ctx, t, l), l.Node(4), l.Node(2)
	names := []string{"idle", "busy", "detached", "untouched"}
	devices, sums := map[string]string{}, map[string]string{}
	for _, name := range names {
		c.createZonal(ctx, t, name, "n2", "n3")
		c.runCLI(ctx, t, "resource-definition", "drbd-options", name, "--on-no-data-accessible", "suspend-io",
			"--on-no-quorum", "suspend-io")
		c.runCLI(ctx, t, "resource", "make-available", "n4", name)
		devices[name] = c.device(ctx, t, client, name)
		mustShell(ctx, t, client, "setsid sleep infinity <>"+devices[name]+" >/dev/null 2>&1 &")
		overwrite(ctx, t, client, devices[name])
	}
	c.awaitOutput(ctx, t, "any one zone (4 resources)", "status")
	write := func(name string) string { return "dd if=/dev/zero of=" + devices[name] + " bs=4k count=1 oflag=direct" }
	mustShell(ctx, t, client, "setsid -w sh -c 'while "+write("busy")+"; do :; done &' &>/dev/null")
	setPartition(ctx, t, l, "add")
	c.await(ctx, t, "the client to give up the other zones and its quorum", func() (bool, string) {
		out, _ := client.Shell(ctx, "drbdsetup events2 --now")
		return strings.Count(out, "quorum:no") >= len(names) && !strings.Contains(out, "n2 connection:Connected"), out
	})
	for _, name := range names {
		mustShell(ctx, t, client, "setsid -w sh -c '"+write(name)+" && touch /run/written-"+name+" &' &>/dev/null")
	}
	useInMajority := func(name string) {
		c.awaitScript(ctx, t, majority, "the takeover", "drbdsetup primary "+name)
		sums[name] = overwrite(ctx, t, majority, devices[name])
		mustShell(ctx, t, majority, "drbdsetup secondary "+name)
	}
	useInMajority("busy")
	c.outputOf(ctx, "resource", "delete", "n4", "detached", "--async") // as Kubernetes does first
	c.awaitNoPeer(ctx, t, majority, "detached", "n4")
	useInMajority("detached")
	// The satellites miss the last takeover, and have to find it in the kernel log.
	for _, n := range []*vm.Node{l.Node(1), majority} {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	}
	useInMajority("idle")
	for _, n := range []*vm.Node{l.Node(1), majority} {
		noError(t, n.StartSatellite(ctx))
	}
	for name := range sums {
		c.awaitScript(ctx, t, majority, "the isolation of the zone",
			"grep 'has missed a takeover' /var/lib/linstor.d/"+name+".res")
	}
	setPartition(ctx, t, l, "del")
	c.awaitScript(ctx, t, client, "the write to the volume without a takeover", "[ -e /run/written-untouched ]")
	for name := range sums {
		c.awaitScript(ctx, t, l.Node(3), "the resync of "+name, "drbdsetup status "+name+" | tee /dev/stderr | "+
			"grep -c 'disk:UpToDate' | grep -x 2")
	}
	// There is no event to wait for. That is more than two attempts of DRBD to connect.
	mustShell(ctx, t, client, "sleep 25")
	for name, sum := range sums {
		if out := mustShell(ctx, t, client, "ls /run"); strings.Contains(out, "written-"+name) {
			t.Fatalf("the client has resumed its write to %s", name)
		}
		c.takeOver(ctx, t, l.Node(3), name, sum) // the old instance does not keep others from using it
		mustShell(ctx, t, l.Node(3), "drbdsetup secondary "+name)
		mustShell(ctx, t, client, "drbdsetup secondary --force "+name)
	}
	mustShell(ctx, t, client, "pkill -x sleep")
	for _, name := range []string{"idle", "busy"} {
		c.awaitDisks(ctx, t, name, diskless, upToDate, upToDate, diskless)
		c.awaitScript(ctx, t, client, "the client to be usable", "head -c 4K "+devices[name]+" >/dev/null")
	}
	c.checkBackingDevices(ctx, t, sums, 6)
}
