package scenario

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// holds notes the times, in milliseconds, at which a machine has the target's address.
const holds = `
cat >/run/holds.sh <<'END'
while :; do
	case $(ip -o address show to ` + serviceIP + `) in ?*) date +%s%3N >>/run/held ;; esac
	sleep 0.1
done
END
: >/run/held
setsid bash /run/holds.sh >/dev/null 2>&1 </dev/null &`

// gatewayIsolated: a machine that is cut off gives the target's address up before another one has
// it. The client goes on there; what was cut off comes back and takes nothing.
func gatewayIsolated(ctx context.Context, t *testing.T, l *vm.Lab) {
	a := iscsiAccess()
	c := serveFrom(ctx, t, l, a)
	client := l.Node(3)
	script(ctx, t, client, a.attach+load)
	everywhere(ctx, t, l, holds)
	c.standstill(ctx, t, client, "machine cut off", func() { do(t, l.Isolate(ctx, 2)) })
	last, first := script(ctx, t, l.Node(2), "tail -n 1 /run/held"), script(ctx, t, l.Node(1), "head -n 1 /run/held")
	t.Logf("n2 had the address until %s, n1 has it since %s", last, first)
	if last >= first {
		t.Error("two machines had the address at the same time")
	}
	do(t, l.Heal(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, a.resource, upToDate, upToDate, diskless)
	c.awaitWrites(ctx, t, client)
	if now := c.active(ctx, t, a.resource); now != 1 {
		t.Errorf("machine %d serves the target after the other one has come back", now)
	}
	t.Log(script(ctx, t, client, endLoad+"echo 3 >/proc/sys/vm/drop_caches; (cd /mnt && sha256sum --quiet -c sums)"+"\n"+a.detach))
}

// gatewayNeighbours: two targets are served by one machine; when one is deleted, or its file is
// broken by hand, the other one goes on, and the list names the fault.
func gatewayNeighbours(ctx context.Context, t *testing.T, l *vm.Lab) {
	a := iscsiAccess()
	c := serveFrom(ctx, t, l, a)
	client := l.Node(3)
	script(ctx, t, client, a.attach+load)
	began := time.Now()
	const other = "example:nvme:other"
	c.client(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "false") // the client is to have no copy
	c.client(ctx, t, "gateway", "nvme", "create", "--resource-group", pair, "--resource-timeout", "180s", other, "10.77.0.98/24", "32M")
	t.Logf("a second target is served after %s", time.Since(began).Round(100*time.Millisecond))
	if c.active(ctx, t, "other") != 2 {
		must(ctx, t, l.Node(1), vm.BinaryClient, "reactor", "evict", "linstor-gateway-nvmeof-other")
	}
	script(ctx, t, client, awaitPort("10.77.0.98", 4420)+"modprobe nvme-tcp; nvme connect -t tcp -a 10.77.0.98 -s 4420 -n "+other+nvmeDisk+"dd if=$dev of=/dev/null bs=1M status=none")
	everywhere(ctx, t, l, "echo '# by hand' >>/etc/drbd-reactor.d/linstor-gateway-nvmeof-other.toml")
	c.await(ctx, t, "the fault in the list", func() (bool, string) {
		out := c.client(ctx, t, "--no-color", "gateway", "nvme", "list")
		return strings.Contains(out, "somebody has changed"), out
	})
	script(ctx, t, client, "nvme disconnect -n "+other)
	everywhere(ctx, t, l, "sed -i '/^# by hand$/d' /etc/drbd-reactor.d/linstor-gateway-nvmeof-other.toml")
	pause := c.standstill(ctx, t, client, "its neighbour deleted", func() {
		c.client(ctx, t, "gateway", "nvme", "delete", "--force", "--disconnect", other)
	})
	if pause > 5*time.Second {
		t.Errorf("the deletion of a target has held the other one up for %s", pause)
	}
	t.Log(script(ctx, t, client, endLoad+a.detach))
}
