package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// otherDaemonConfig gives the tlshd of ktls-utils the node's certificate.
const otherDaemonConfig = `cd /var/lib/holdfast-satellite
for role in client server; do
	echo "[authenticate.$role]"
	echo "x509.truststore=$PWD/tlshd-trust.pem"
	echo "x509.certificate=$PWD/tlshd-certificate.pem"
	echo "x509.private_key=$PWD/tlshd-key.pem"
done >/root/tlshd.conf`

// impersonate opens both sockets of a connection to n1 as their TLS client, as a man in the middle does, and prints
// what DRBD sends through them. The relays add the clear-text packets that say which socket is which.
const impersonate = `cd /root; rm -f received.*
port=$(drbdsetup show vol | sed -n 's/.*_this_host.*:\([0-9]*\);/\1/p' | head -1)
for kind in 1 2; do
	printf '\x83\x74\x02\x67\xff\xf'$kind'\x00\x00' >first.$kind
	echo "cat first.$kind - | socat - TCP:n1:$port" >relay.$kind
	timeout 20 socat TCP-LISTEN:900$kind,reuseaddr "EXEC:sh relay.$kind" 2>/dev/null &
	timeout 20 socat -u OPENSSL:127.0.0.1:900$kind,verify=0,retry=50,interval=0.1%s - >received.$kind 2>/dev/null &
done
wait
cat received.* | od -An -tx1 | tr -d ' \n'`

// tlsImpostors connects to a node from the address of its peer, with and without that peer's certificate.
func tlsImpostors(ctx context.Context, t *testing.T, l *vm.Lab) {
	noError(t, l.AddTLSDaemon(ctx))
	c := bringUpReplicated(ctx, t, l)
	one, two, three := l.Node(1), l.Node(2), l.Node(3)
	c.runCLI(ctx, t, "controller", "set-property", keyTLS, "yes")
	c.await(ctx, t, "a certificate on n3", func() (bool, string) {
		out := mustShell(ctx, t, three, "ls /var/lib/holdfast-satellite")
		return strings.Contains(out, "tlshd-certificate.pem"), out
	})
	t.Log("n3 runs the tlshd of ktls-utils")
	mustShell(ctx, t, three, otherDaemonConfig)
	_, err := three.Daemon(ctx, "tlshd", nil, "/usr/sbin/tlshd", "-s", "-c", "/root/tlshd.conf")
	noError(t, err)
	c.runCLI(ctx, t, "controller", "set-property", keyTLS, "no")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	noError(t, one.KillDaemon(ctx, vm.BinaryController))
	for _, n := range l.Nodes() {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	}
	for _, n := range l.Nodes()[:2] {
		_, err := n.Daemon(ctx, "tlshd", nil, "/usr/local/bin/"+vm.BinarySatellite, "tlshd")
		noError(t, err)
		mustShell(ctx, t, n, "timeout 60 sh -c 'until grep -qs ready /var/log/lab/tlshd.log; do sleep 0.2; done'")
	}
	shellOnAll(ctx, t, l, "drbdadm disconnect vol; drbdadm net-options --tls=yes vol; drbdadm connect vol")
	c.awaitTLS(ctx, t, "vol", true)

	mustShell(ctx, t, two, "drbdadm disconnect vol")
	const state = "/var/lib/holdfast-satellite/"
	ofThree := mustShell(ctx, t, three, "cat "+state+"tlshd-key.pem "+state+"tlshd-certificate.pem")
	mustShell(ctx, t, two, "cat >/root/n3.pem <<'END'\n"+ofThree+"\nEND")
	for _, attempt := range []struct {
		name, options string
		isAccepted    bool
	}{
		{"its own certificate", ",cert=" + state + "tlshd-certificate.pem,key=" + state + "tlshd-key.pem", true},
		{"no certificate", "", false},
		{"the certificate of n3", ",cert=/root/n3.pem", false},
	} {
		mustShell(ctx, t, one, "drbdadm disconnect vol:n2; drbdadm connect vol:n2; dmesg --clear")
		received := mustShell(ctx, t, two, fmt.Sprintf(impersonate, attempt.options))
		log := mustShell(ctx, t, one, "dmesg")
		isRejected := received == "" && strings.Contains(log, "tls handshake: -13")
		if isAccepted := strings.HasPrefix(received, "83740267"); isAccepted != attempt.isAccepted ||
			isRejected == attempt.isAccepted {
			t.Errorf("with %s, n2 has received %q, want accepted = %v:\n%s",
				attempt.name, received, attempt.isAccepted, log)
		}
	}
	shellOnAll(ctx, t, l, "drbdadm disconnect vol; drbdadm connect vol")
	c.awaitTLS(ctx, t, "vol", true)
}
