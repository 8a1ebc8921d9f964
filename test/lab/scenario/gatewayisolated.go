package scenario

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// recordAddress logs the times, in milliseconds, at which a node has the service IP address.
const recordAddress = `
cat >/run/holds.sh <<'END'
while :; do
	case $(ip -o address show to ` + serviceIP + `) in ?*) date +%s%3N >>/run/held ;; esac
	sleep 0.1
done
END
: >/run/held
setsid bash /run/holds.sh >/dev/null 2>&1 </dev/null &`

// gatewayIsolated checks that an isolated node releases the service IP address before another node takes it.
// The client must continue on the new node, and the isolated node must not take the target back when it
// returns.
func gatewayIsolated(ctx context.Context, t *testing.T, l *vm.Lab) {
	a := iscsiAccess()
	c := startTarget(ctx, t, l, a)
	client := l.Node(3)
	mustShell(ctx, t, client, a.attach+loadScript)
	shellOnAll(ctx, t, l, recordAddress)
	c.measureStall(ctx, t, client, "node isolated", func() { noError(t, l.Isolate(ctx, 2)) })
	last, first := mustShell(ctx, t, l.Node(2), "tail -n 1 /run/held"), mustShell(ctx, t, l.Node(1),
		"head -n 1 /run/held")
	t.Logf("n2 had the address until %s, n1 has it since %s", last, first)
	if last >= first {
		t.Error("two nodes had the address at the same time")
	}
	noError(t, l.Heal(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, a.resource, upToDate, upToDate, diskless)
	c.awaitWrites(ctx, t, client)
	if now := c.primaryNode(ctx, t, a.resource); now != 1 {
		t.Errorf("node %d serves the target after the isolated node returned", now)
	}
	t.Log(mustShell(ctx, t, client,
		stopLoadScript+"echo 3 >/proc/sys/vm/drop_caches; (cd /mnt && sha256sum --quiet -c sums)"+
			"\n"+a.detach))
}

// gatewayWithoutController cuts the power of both disks' nodes, and starts only their satellites again. The target
// must return with all data.
func gatewayWithoutController(ctx context.Context, t *testing.T, l *vm.Lab) {
	a := nvmeAccess()
	c := startTarget(ctx, t, l, a)
	client := l.Node(3)
	mustShell(ctx, t, client, a.attach+loadScript)
	c.measureStall(ctx, t, client, "power failure", func() {
		l.Node(1).PowerOff()
		l.Node(2).PowerOff()
		for _, n := range []*vm.Node{l.Node(1), l.Node(2)} {
			noError(t, n.PowerOn(ctx))
			noError(t, n.StartSatellite(ctx))
		}
		mustShell(ctx, t, client, awaitPort(serviceIP, a.port))
	})
	t.Log(mustShell(ctx, t, client, stopLoadScript+verifySums+a.detach))
}

// gatewayTwoTargets serves two targets from one node. Editing the configuration file of one target by hand,
// or deleting that target, must not affect the other. The target list must report the edited file.
func gatewayTwoTargets(ctx context.Context, t *testing.T, l *vm.Lab) {
	a := iscsiAccess()
	c := startTarget(ctx, t, l, a)
	client := l.Node(3)
	mustShell(ctx, t, client, a.attach+loadScript)
	start := time.Now()
	const other = "example:nvme:other"
	c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "false") // no diskful replica on the client
	c.runCLI(ctx, t, "gateway", "nvme", "create", "--resource-group", twoReplicaGroup, "--resource-timeout",
		"180s", other,
		"10.77.0.98/24", "32M")
	t.Logf("a second target is served after %s", time.Since(start).Round(100*time.Millisecond))
	if c.primaryNode(ctx, t, "other") != 2 {
		mustRun(ctx, t, l.Node(1), vm.BinaryClient, "reactor", "evict", "linstor-gateway-nvmeof-other")
	}
	mustShell(ctx, t, client,
		awaitPort("10.77.0.98", 4420)+"modprobe nvme-tcp; nvme connect -t tcp -a 10.77.0.98 -s 4420 -n "+other+nvmeDisk+
			"dd if=$dev of=/dev/null bs=1M status=none")
	shellOnAll(ctx, t, l, "echo '# by hand' >>/etc/drbd-reactor.d/linstor-gateway-nvmeof-other.toml")
	c.await(ctx, t, "the problem to be listed", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "gateway", "nvme", "list")
		return strings.Contains(out, "has been modified"), out
	})
	mustShell(ctx, t, client, "nvme disconnect -n "+other)
	shellOnAll(ctx, t, l, "sed -i '/^# by hand$/d' /etc/drbd-reactor.d/linstor-gateway-nvmeof-other.toml")
	pause := c.measureStall(ctx, t, client, "other target deleted", func() {
		c.runCLI(ctx, t, "gateway", "nvme", "delete", "--force", "--disconnect", other)
	})
	if pause > 5*time.Second {
		t.Errorf("deleting one target stalled the other for %s", pause)
	}
	t.Log(mustShell(ctx, t, client, stopLoadScript+a.detach))
}
