package scenario

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const keyTLS = "DrbdOptions/Net/tls"

// tlsUnderLoad turns TLS on and off under a writer. The nodes run systemd, and the distribution's tlshd at first.
func tlsUnderLoad(ctx context.Context, t *testing.T, l *vm.Lab) {
	noError(t, l.AddPackages(ctx, "tcpdump"))
	noError(t, l.AddTLSDaemon(ctx))
	unit, err := os.ReadFile("../../packaging/systemd/holdfast-tlshd.service")
	noError(t, err)
	shellOnAll(ctx, t, l, "ln -s /usr/local/bin/holdfast-satellite /usr/sbin/\n"+
		"cat >/lib/systemd/system/holdfast-tlshd.service <<'END'\n"+string(unit)+"END")
	noError(t, l.BootSystemd(ctx))
	shellOnAll(ctx, t, l, "systemctl enable --now tlshd")
	c := bringUpReplicated(ctx, t, l)
	one, three := l.Node(1), l.Node(3)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, one, "vol")
	expectMarker(ctx, t, one, true)

	c.runCLI(ctx, t, "resource-group", "set-property", threeReplicaGroup, keyTLS, "yes")
	c.awaitTLS(ctx, t, "vol", true)
	expectMarker(ctx, t, one, false)
	t.Log(c.runCLI(ctx, t, "resource", "list"))

	c.runCLI(ctx, t, "controller", "rotate-ca")
	c.awaitOnline(ctx, t)
	mustShell(ctx, t, three, "systemctl kill --signal KILL holdfast-tlshd")
	c.awaitTLSDaemon(ctx, t, three)
	mustShell(ctx, t, three, "drbdadm disconnect vol; drbdadm connect vol")
	c.awaitTLS(ctx, t, "vol", true)

	t.Log("a node boots while there is no controller, and no satellite on its peers")
	noError(t, one.KillDaemon(ctx, vm.BinaryController))
	for _, n := range l.Nodes()[:2] {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	}
	mustShell(ctx, t, three, "sync")
	three.PowerOff()
	noError(t, three.PowerOn(ctx))
	noError(t, three.StartSatellite(ctx))
	c.awaitTLS(ctx, t, "vol", true)
	expectMarker(ctx, t, one, false)

	for _, n := range l.Nodes()[:2] {
		noError(t, n.StartSatellite(ctx))
	}
	noError(t, l.StartController(ctx))
	c.awaitOnline(ctx, t)
	c.runCLI(ctx, t, "resource-group", "set-property", threeReplicaGroup, keyTLS, "no")
	c.awaitTLS(ctx, t, "vol", false)
	expectMarker(ctx, t, one, true)
	c.stopLoad(ctx, t, one)
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}

// tlsFailsClosed breaks the handshakes of a resource with two disks and a tiebreaker. The nodes have no systemd.
func tlsFailsClosed(ctx context.Context, t *testing.T, l *vm.Lab) {
	noError(t, l.AddPackages(ctx, "tcpdump", "openssl"))
	c := bringUpReplicated(ctx, t, l)
	one, two := l.Node(1), l.Node(2)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "40M")
	c.awaitTLS(ctx, t, "vol", false)
	c.startLoad(ctx, t, one, "vol")
	c.runCLI(ctx, t, "controller", "set-property", keyTLS, "yes")
	c.awaitTLSAlert(ctx, t, "tlshd is not running")
	pids := map[*vm.Node]int{}
	start := func(n *vm.Node) {
		var err error
		pids[n], err = n.Daemon(ctx, "tlshd", nil, "/usr/local/bin/"+vm.BinarySatellite, "tlshd")
		noError(t, err)
	}
	for _, n := range l.Nodes() {
		start(n)
	}
	c.awaitTLS(ctx, t, "vol", true)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "new", "8M")
	c.awaitTLS(ctx, t, "new", true)

	t.Log("tlshd dies")
	mustShell(ctx, t, two, fmt.Sprint("kill -KILL ", pids[two]))
	c.awaitTLSAlert(ctx, t, "n2 cannot establish encrypted connections")
	noError(t, one.KillDaemon(ctx, vm.BinaryController))
	c.expectFailingHandshakes(ctx, t, two, "-3")
	start(two)
	c.awaitTLS(ctx, t, "vol", true)

	t.Log("a node presents a certificate for its name that is not the listed one")
	mustShell(ctx, t, two, `cd /var/lib/holdfast-satellite
cp tlshd-certificate.pem /root/
openssl req -x509 -new -key tlshd-key.pem -subj /CN=n2 -addext subjectAltName=DNS:n2 -out tlshd-certificate.pem`)
	c.expectFailingHandshakes(ctx, t, two, "-")
	mustShell(ctx, t, two, "cp /root/tlshd-certificate.pem /var/lib/holdfast-satellite/")
	c.awaitTLS(ctx, t, "vol", true)

	t.Log("a node is revoked")
	noError(t, l.StartController(ctx))
	c.awaitOnline(ctx, t)
	c.runCLI(ctx, t, "node", "revoke", "n2")
	c.await(ctx, t, "two trusted certificates", func() (bool, string) {
		out := mustShell(ctx, t, one, "grep -c 'BEGIN CERT' /var/lib/holdfast-satellite/tlshd-trust.pem")
		return strings.TrimSpace(out) == "2", out
	})
	c.expectFailingHandshakes(ctx, t, two, "-")
	c.awaitTLSAlert(ctx, t, "The TLS handshake of n1 with n2 fails")
	c.stopLoad(ctx, t, one)
	c.verifyLoad(ctx, t, one, "vol")
}

// expectFailingHandshakes makes a node connect to n1 again, and waits until two of their handshakes have failed with an
// error number that starts with the given text.
func (c cluster) expectFailingHandshakes(ctx context.Context, t *testing.T, n *vm.Node, errno string) {
	t.Helper()
	one := c.lab.Node(1)
	shellOnAll(ctx, t, c.lab, "dmesg --clear")
	mustShell(ctx, t, n, "drbdadm disconnect vol:n1; drbdadm connect vol:n1")
	c.await(ctx, t, "failed handshakes", func() (bool, string) {
		out := mustShell(ctx, t, n, "dmesg | grep 'vol tcp:n1: .*tls handshake: "+errno+"' || true")
		return strings.Count(out, "\n") >= 2, out
	})
	if out := mustShell(ctx, t, n, "dmesg | grep 'vol n1: .*-> Connected' || true"); out != "" {
		t.Fatalf("the nodes have connected:\n%s", out)
	}
	expectMarker(ctx, t, one, false)
	c.awaitWrites(ctx, t, one)
}

// awaitTLS waits until the kernels show all connections of a resource with three replicas as in sync, and as encrypted
// or not.
func (c cluster) awaitTLS(ctx context.Context, t *testing.T, resource string, want bool) {
	t.Helper()
	const filter = `[.[].connections[] | select(."connection-state" == "Connected" and .tls == %v and
all(.peer_devices[]; ."replication-state" == "Established"))] | length`
	c.await(ctx, t, fmt.Sprintf("connections of %s with tls=%v", resource, want), func() (bool, string) {
		counts := ""
		for _, n := range c.lab.Nodes() {
			counts += mustShell(ctx, t, n,
				"drbdsetup status --json "+resource+" | jq -j '"+fmt.Sprintf(filter, want)+"' || true")
		}
		return counts == "222", counts
	})
}

func (c cluster) awaitTLSDaemon(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	c.await(ctx, t, "the restart of tlshd", func() (bool, string) {
		out := mustShell(ctx, t, n, "systemctl show --property NRestarts,SubState holdfast-tlshd")
		return strings.Contains(out, "NRestarts=1") && strings.Contains(out, "running"), out
	})
}

func (c cluster) awaitTLSAlert(ctx context.Context, t *testing.T, text string) {
	t.Helper()
	c.await(ctx, t, "an alert with "+text, func() (bool, string) {
		out := c.outputOf(ctx, "status")
		return strings.Contains(strings.Join(strings.Fields(out), " "), text), out
	})
	t.Log(c.outputOf(ctx, "status"))
}

// expectMarker writes a text to the mounted volume, and looks for it in the packets that leave the node.
func expectMarker(ctx context.Context, t *testing.T, n *vm.Node, isVisible bool) {
	t.Helper()
	out := mustShell(ctx, t, n, `rm -f /run/capture*
tcpdump -Z root --immediate-mode -U -B 16384 -i eth0 -w /run/capture tcp 2>/run/capture.log &
until grep -qs listening /run/capture.log; do kill -0 $!; sleep 0.1; done
(set +o pipefail; yes holdfast-marker | head -c 65536) | dd of=/mnt/marker conv=fsync status=none
echo end-of-capture | socat -u - TCP:n3:3366
until grep -qa end-of-capture /run/capture; do sleep 0.1; done
kill $!; wait
echo $(grep -ao holdfast-marker /run/capture | wc -l) $(stat -c %s /run/capture)`)
	var markers, size int
	_, err := fmt.Sscan(out, &markers, &size)
	noError(t, err)
	t.Logf("%d markers in a capture of %d bytes", markers, size)
	if (markers > 0) != isVisible {
		t.Fatalf("the capture has %d markers, want visible = %v", markers, isVisible)
	}
}
