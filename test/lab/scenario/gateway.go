package scenario

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// serviceIP is the address that moves with a target.
const serviceIP = "10.77.0.99"

// failoverLimit is how long a client may stand still when the machine that serves it loses its power.
const failoverLimit = 30 * time.Second

// access is how a client reaches a target of one protocol. Its scripts run on the client.
type access struct {
	// protocol and id are the command's words for the target; resource is what it makes.
	protocol, id, resource string
	port                   int
	// options are further arguments of its creation.
	options []string
	// edit are arguments of a change that adds the address 10.77.1.99.
	edit []string
	// servers is run on all machines first.
	servers string
	// attach connects the client, and mounts the volume at /mnt; detach undoes that.
	attach, detach string
	// identity prints what the client knows the volume by.
	identity string
	// size prints the size of the volume in MiB, as the client sees it when it looks again.
	size string
}

// serveFrom makes a target with copies on n1 and n2, and has n2 serve it. n3 is the client, and
// has no copy.
func serveFrom(ctx context.Context, t *testing.T, l *vm.Lab, a access) cluster {
	t.Helper()
	c := bringUpReplicated(ctx, t, l)
	everywhere(ctx, t, l, a.servers)
	c.client(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "false")
	args := append([]string{"gateway", a.protocol, "create", "--resource-group", pair, "--resource-timeout", "180s"}, a.options...)
	began := time.Now()
	c.client(ctx, t, append(args, a.id, serviceIP+"/24", "64M")...)
	t.Logf("made and served after %s", time.Since(began).Round(100*time.Millisecond))
	c.client(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "true")
	c.awaitDisks(ctx, t, a.resource, upToDate, upToDate, diskless)
	if c.active(ctx, t, a.resource) != 2 {
		c.evict(ctx, t, a.resource)
	}
	script(ctx, t, l.Node(3), awaitPort(serviceIP, a.port))
	return c
}

// awaitPort is a script that waits until a port takes connections.
func awaitPort(ip string, port int) string {
	return fmt.Sprintf("timeout 120 bash -c 'until timeout 3 bash -c \": >/dev/tcp/%s/%d\"; do sleep 0.3; done' 2>/dev/null\n", ip, port)
}

// verifySums reads back from the target what the load has written.
const verifySums = "echo 3 >/proc/sys/vm/drop_caches; (cd /mnt && sha256sum --quiet -c sums)\n"

// active is the number of the machine where a resource is in use; 0 for none.
func (c cluster) active(ctx context.Context, t *testing.T, resource string) int {
	t.Helper()
	for i := range c.lab.Nodes() {
		if out, err := c.lab.Node(i+1).Run(ctx, "drbdsetup", "role", resource); err == nil && strings.TrimSpace(out) == "Primary" {
			return i + 1
		}
	}
	return 0
}

// evict has another machine serve a target, and waits until it does.
func (c cluster) evict(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	from := c.active(ctx, t, resource)
	if from == 0 {
		t.Fatalf("nobody serves %s", resource)
	}
	t.Log(must(ctx, t, c.lab.Node(from), vm.BinaryClient, "reactor", "evict"))
	c.await(ctx, t, resource+" on another machine", func() (bool, string) {
		now := c.active(ctx, t, resource)
		return now != 0 && now != from, strconv.Itoa(now)
	})
}

// standstill does something to a target whose client writes, and tells how long the client stood still.
func (c cluster) standstill(ctx context.Context, t *testing.T, client *vm.Node, what string, do func()) time.Duration {
	t.Helper()
	script(ctx, t, client, "touch /run/load-anew")
	c.awaitWrites(ctx, t, client)
	do()
	c.awaitWrites(ctx, t, client)
	ms, err := strconv.Atoi(script(ctx, t, client, "read i pause </run/load-count; echo $pause"))
	if err != nil {
		t.Fatal(err)
	}
	pause := time.Duration(ms) * time.Millisecond
	t.Logf("%s: the client stood still for %s", what, pause)
	return pause
}

// survives: a client writes to a target while that moves as planned and while the machine that
// serves it loses its power. It gets no error, reads what it has written, and sees the same volume,
// which then grows. Nothing is left when the target is deleted.
func survives(ctx context.Context, t *testing.T, l *vm.Lab, a access) {
	c := serveFrom(ctx, t, l, a)
	client := l.Node(3)
	script(ctx, t, client, a.attach)
	before := script(ctx, t, client, a.identity)
	script(ctx, t, client, load)
	c.awaitWrites(ctx, t, client)
	for range 2 {
		c.standstill(ctx, t, client, "planned move", func() { c.evict(ctx, t, a.resource) })
	}
	pause := c.standstill(ctx, t, client, "power off", l.Node(2).PowerOff)
	if pause > failoverLimit {
		t.Errorf("the client stood still for %s, more than %s", pause, failoverLimit)
	}
	if now := c.active(ctx, t, a.resource); now != 1 {
		t.Errorf("machine %d serves the target", now)
	}
	if after := script(ctx, t, client, a.identity); after != before {
		t.Errorf("the client knew the volume as\n%s\nand after the moves as\n%s", before, after)
	}
	do(t, l.Node(2).PowerOn(ctx))
	do(t, l.Node(2).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, a.resource, upToDate, upToDate, diskless)

	c.await(ctx, t, "a volume that may grow", func() (bool, string) {
		// Not before all copies are up to date again.
		out, err := l.Node(1).Run(ctx, vm.BinaryClient, "gateway", a.protocol, "add-volume", a.id, "1", "96M")
		return err == nil, fmt.Sprint(out, err)
	})
	c.await(ctx, t, "the larger volume on the client", func() (bool, string) {
		out := script(ctx, t, client, a.size)
		mib, err := strconv.Atoi(out)
		return err == nil && mib > 80, out
	})
	c.awaitWrites(ctx, t, client)
	c.standstill(ctx, t, client, "target edited", func() {
		c.client(ctx, t, append([]string{"gateway", a.protocol, "modify", a.id}, a.edit...)...)
		script(ctx, t, client, awaitPort("10.77.1.99", a.port))
	})
	t.Log(script(ctx, t, client, endLoad+verifySums+a.detach))
	c.client(ctx, t, "gateway", a.protocol, "delete", "--force", "--disconnect", a.id)
	c.awaitVolumes(ctx, t, nil)
	c.nothingServed(ctx, t)
}

// nothingServed looks whether a deleted target has left something on the machines.
func (c cluster) nothingServed(ctx context.Context, t *testing.T) {
	t.Helper()
	for i, left := range c.onEach(ctx, t, fmt.Sprintf(`
ip -o address | grep -F %s/ || true
ls /etc/drbd-reactor.d /sys/kernel/config/target/iscsi /sys/kernel/config/nvmet/subsystems 2>/dev/null | grep -E 'linstor|^iqn|nvme:' || true
iptables -S INPUT | grep DROP || true
grep /srv/ /proc/mounts || true`, serviceIP)) {
		if left != "" {
			t.Errorf("%s still has:\n%s", c.lab.Node(i+1).Name(), left)
		}
	}
}
