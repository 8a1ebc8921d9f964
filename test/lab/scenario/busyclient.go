package scenario

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// busyWriter writes the same data to a device until /run/busy is removed. Two streams ensure that it never pauses.
const busyWriter = `
touch /run/busy
write() { while [ -e /run/busy ]; do dd if=/run/model bs=16M oflag=direct of=%s || return; done; }
(write & write && wait $! && touch /run/done) &>/run/busy.log &`

// busyClient powers off a disk while a diskless Primary has more writes in flight than its sockets hold. Each send that
// times out restarts DRBD's ping timeout. With DRBD's own ping options, as in an adopted cluster, a ping fails first.
func busyClient(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpClient(ctx, t, l, 5)
	expectFailedPing(t, c.powerOffUnderBusyClient(ctx, t, 45))
}

// patientClient is busyClient with a ping timeout above DRBD's send timeout, which must follow it.
func patientClient(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpClient(ctx, t, l, 50)
	expectFailedPing(t, c.powerOffUnderBusyClient(ctx, t, 80))
}

// retunedClient raises the ping timeout of established connections, which keep their send timeout. That must not block
// the writes forever.
func retunedClient(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpClient(ctx, t, l, 5)
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--ping-timeout", "185")
	if log := c.powerOffUnderBusyClient(ctx, t, 215); !strings.Contains(log, "sending time expired") {
		t.Errorf("no send has timed out:\n%s", log)
	}
}

func expectFailedPing(t *testing.T, log string) {
	t.Helper()
	if !strings.Contains(log, "PingAck did not arrive") || strings.Count(log, "sending time expired") > 1 {
		t.Errorf("the connection has outlived its ping timeout:\n%s", log)
	}
}

// bringUpClient makes n4 a diskless Primary of three disks, with ko-count 0 and the given ping timeout.
func bringUpClient(ctx context.Context, t *testing.T, l *vm.Lab, timeoutTenths int) cluster {
	t.Helper()
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "16M", "--definition-only")
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--ko-count", "0", "--ping-int", "10",
		"--ping-timeout", strconv.Itoa(timeoutTenths))
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "n3", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "make-available", "n4", "vol")
	c.writeAndHold(ctx, t, l.Node(4), "vol")
	c.awaitScript(ctx, t, l.Node(4), "the connections", "[ $(drbdsetup status vol | grep -c peer-disk:UpToDate) = 3 ]")
	return c
}

// powerOffUnderBusyClient first waits for the client's ping timeout. It returns what the client's kernel has logged
// about the lost disk.
func (c cluster) powerOffUnderBusyClient(ctx context.Context, t *testing.T, clientTenths int) string {
	t.Helper()
	l, client := c.lab, c.lab.Node(4)
	c.awaitScript(ctx, t, client, "the longer ping timeout",
		fmt.Sprintf("[ $(drbdsetup show vol | grep -c 'ping-timeout[[:space:]]*%d;') = 3 ]", clientTenths))
	sum := mustShell(ctx, t, client, "head -c 16M /dev/urandom >/run/model; sha256sum </run/model")
	mustShell(ctx, t, client, fmt.Sprintf(busyWriter, c.device(ctx, t, client, "vol")))
	c.awaitScript(ctx, t, client, "the first writes", "grep -q copied /run/busy.log")

	const log = "dmesg | sed -n '/power off/,$p' | grep n3"
	mustShell(ctx, t, client, "echo power off >/dev/kmsg")
	l.Node(3).PowerOff()
	c.awaitScript(ctx, t, client, "the loss of the disk", log+" | grep 'conn( Connected -> '")
	mustShell(ctx, t, client, "rm /run/busy")
	c.awaitScript(ctx, t, client, "the end of the writes", "ls /run/done")
	t.Log(mustShell(ctx, t, client, "grep copied /run/busy.log | sort -t, -k3 -n | tail -n 2"))
	mustShell(ctx, t, client, "drbdsetup secondary vol")
	c.takeOver(ctx, t, l.Node(2), "vol", sum)
	return mustShell(ctx, t, client, log)
}
