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

// serviceIP is the floating IP address of a target.
const serviceIP = "10.77.0.99"

// failoverLimit is how long a client's I/O may stall when the node that serves it loses power.
const failoverLimit = 30 * time.Second

// targetAccess describes how a client uses a target of one protocol. Its scripts run on the client.
type targetAccess struct {
	// protocol and id are the CLI arguments that name the target; resource is the resource that backs it.
	protocol, id, resource string
	port                   int
	// options are additional arguments of the create command.
	options []string
	// edit holds the arguments of a modify command that adds the address 10.77.1.99.
	edit []string
	// servers is a script that runs on all VMs first.
	servers string
	// attach connects the client and mounts the volume at /mnt; detach reverses that.
	attach, detach string
	// intrude fails if a client that the options exclude can connect.
	intrude string
	// identity prints the identifiers by which the client recognizes the volume.
	identity string
	// size rescans the volume on the client and prints its size in MiB.
	size string
}

// startTarget creates a target with diskful replicas on n1 and n2 and makes n2 serve it. The client, n3, has no
// diskful replica.
func startTarget(ctx context.Context, t *testing.T, l *vm.Lab, a targetAccess) cluster {
	t.Helper()
	c := bringUpReplicated(ctx, t, l)
	shellOnAll(ctx, t, l, a.servers)
	c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "false")
	args := append([]string{"gateway", a.protocol, "create", "--resource-group", twoReplicaGroup,
		"--resource-timeout", "180s"},
		a.options...)
	start := time.Now()
	c.runCLI(ctx, t, append(args, a.id, serviceIP+"/24", "64M")...)
	t.Logf("target created and served after %s", time.Since(start).Round(100*time.Millisecond))
	c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "true")
	c.awaitDisks(ctx, t, a.resource, upToDate, upToDate, diskless)
	if c.primaryNode(ctx, t, a.resource) != 2 {
		c.evict(ctx, t, a.resource)
	}
	mustShell(ctx, t, l.Node(3), awaitPort(serviceIP, a.port))
	return c
}

// awaitPort returns a script that waits until a port accepts connections.
func awaitPort(ip string, port int) string {
	return fmt.Sprintf("timeout 120 bash -c 'until timeout 3 bash -c \": >/dev/tcp/%s/%d\"; do sleep 0.3; "+
		"done' 2>/dev/null\n", ip, port)
}

// verifySums checks the files that the load has written against their checksums.
const verifySums = "echo 3 >/proc/sys/vm/drop_caches; (cd /mnt && sha256sum --quiet -c sums)\n"

// primaryNode returns the number of the node on which a resource is Primary, or 0.
func (c cluster) primaryNode(ctx context.Context, t *testing.T, resource string) int {
	t.Helper()
	for i := range c.lab.Nodes() {
		if out, err := c.lab.Node(i+1).Run(ctx, "drbdsetup", "role", resource); err == nil &&
			strings.TrimSpace(out) == "Primary" {
			return i + 1
		}
	}
	return 0
}

// evict moves a target to another node and waits until that node serves it.
func (c cluster) evict(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	from := c.primaryNode(ctx, t, resource)
	if from == 0 {
		t.Fatalf("no node serves %s", resource)
	}
	t.Log(mustRun(ctx, t, c.lab.Node(from), vm.BinaryClient, "reactor", "evict"))
	c.await(ctx, t, resource+" on another node", func() (bool, string) {
		now := c.primaryNode(ctx, t, resource)
		return now != 0 && now != from, strconv.Itoa(now)
	})
}

// measureStall runs do while a client writes to the target, and returns how long the client's I/O stalled.
func (c cluster) measureStall(
	ctx context.Context, t *testing.T, client *vm.Node, what string, do func(),
) time.Duration {
	t.Helper()
	mustShell(ctx, t, client, "touch /run/load-reset")
	c.awaitWrites(ctx, t, client)
	do()
	c.awaitWrites(ctx, t, client)
	ms, err := strconv.Atoi(mustShell(ctx, t, client, "read i pause </run/load-count; echo $pause"))
	if err != nil {
		t.Fatal(err)
	}
	pause := time.Duration(ms) * time.Millisecond
	t.Logf("%s: the client's I/O stalled for %s", what, pause)
	return pause
}

// testFailover lets a client write during planned moves of the target and a power failure of the serving
// node. The client must see no I/O error, the same volume identity and all of its data, and must see the
// volume grow. Deleting the target must leave nothing behind.
func testFailover(ctx context.Context, t *testing.T, l *vm.Lab, a targetAccess) {
	c := startTarget(ctx, t, l, a)
	client := l.Node(3)
	mustShell(ctx, t, client, a.intrude+a.attach)
	before := mustShell(ctx, t, client, a.identity)
	mustShell(ctx, t, client, loadScript)
	c.awaitWrites(ctx, t, client)
	for range 2 {
		c.measureStall(ctx, t, client, "planned move", func() { c.evict(ctx, t, a.resource) })
	}
	pause := c.measureStall(ctx, t, client, "power off", l.Node(2).PowerOff)
	if pause > failoverLimit {
		t.Errorf("the client's I/O stalled for %s, more than %s", pause, failoverLimit)
	}
	if now := c.primaryNode(ctx, t, a.resource); now != 1 {
		t.Errorf("node %d serves the target", now)
	}
	if after := mustShell(ctx, t, client, a.identity); after != before {
		t.Errorf("the identity of the volume changed from\n%s\nto\n%s", before, after)
	}
	noError(t, l.Node(2).PowerOn(ctx))
	noError(t, l.Node(2).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, a.resource, upToDate, upToDate, diskless)

	c.await(ctx, t, "the resize to be accepted", func() (bool, string) {
		// A resize is rejected until all replicas are UpToDate again.
		out, err := l.Node(1).Run(ctx, vm.BinaryClient, "gateway", a.protocol, "add-volume", a.id, "1", "96M")
		return err == nil, fmt.Sprint(out, err)
	})
	c.await(ctx, t, "the larger volume on the client", func() (bool, string) {
		out := mustShell(ctx, t, client, a.size)
		mib, err := strconv.Atoi(out)
		return err == nil && mib > 80, out
	})
	c.awaitWrites(ctx, t, client)
	c.measureStall(ctx, t, client, "target edited", func() {
		c.runCLI(ctx, t, append([]string{"gateway", a.protocol, "modify", a.id}, a.edit...)...)
		mustShell(ctx, t, client, awaitPort("10.77.1.99", a.port))
	})
	t.Log(mustShell(ctx, t, client, stopLoadScript+verifySums+a.detach))
	c.runCLI(ctx, t, "gateway", a.protocol, "delete", "--force", "--disconnect", a.id)
	c.awaitVolumes(ctx, t, nil)
	c.checkNoLeftovers(ctx, t)
}

// checkNoLeftovers checks that a deleted target has left nothing on the nodes.
func (c cluster) checkNoLeftovers(ctx context.Context, t *testing.T) {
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
