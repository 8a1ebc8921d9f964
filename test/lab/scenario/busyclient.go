package scenario

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// busyWriter writes the same data to a device until /run/busy is removed. Two streams ensure that it never pauses.
const busyWriter = `
touch /run/busy
write() { while [ -e /run/busy ]; do dd if=/run/model bs=16M oflag=direct of=%s || return; done; }
(write & write && wait $! && touch /run/done) &>/run/busy.log &`

// busyClient powers off a disk while a diskless Primary has more writes in flight than its sockets hold. Each send that
// times out restarts DRBD's ping timeout, which must not block the writes forever if ko-count is 0. The ping options
// are DRBD's defaults, as in an adopted cluster. With Holdfast's, a ping usually fails before the first send does.
func busyClient(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, client := bringUpReplicated(ctx, t, l), l.Node(4)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "16M", "--definition-only")
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "vol", "--ko-count", "0", "--ping-int", "10",
		"--ping-timeout", "5")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "n3", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "make-available", "n4", "vol")
	c.writeAndHold(ctx, t, client, "vol")
	c.awaitScript(ctx, t, client, "the longer ping timeout",
		"[ $(drbdsetup show vol | grep -c 'ping-timeout[[:space:]]*215;') = 3 ]")
	sum := mustShell(ctx, t, client, "head -c 16M /dev/urandom >/run/model; sha256sum </run/model")
	mustShell(ctx, t, client, fmt.Sprintf(busyWriter, c.device(ctx, t, client, "vol")))
	c.awaitScript(ctx, t, client, "the first writes", "grep -q copied /run/busy.log")

	l.Node(3).PowerOff()
	c.awaitScript(ctx, t, client, "a send to time out", "dmesg | grep 'n3.*sending time expired'")
	mustShell(ctx, t, client, "rm /run/busy")
	c.awaitScript(ctx, t, client, "the end of the writes", "ls /run/done")
	t.Log(mustShell(ctx, t, client, "grep copied /run/busy.log | tail -n 2"))
	mustShell(ctx, t, client, "drbdsetup secondary vol")
	c.takeOver(ctx, t, l.Node(2), "vol", sum)
}
