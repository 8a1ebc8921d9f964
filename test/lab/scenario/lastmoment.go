package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// wrapTool returns a script that runs prelude before each call of a tool. The tool itself is then in /root/real.
func wrapTool(name, prelude string) string {
	wrapper := "#!/bin/sh\n" + prelude + "\nexec /root/real/" + name + ` "$@"`
	return "mkdir -p /root/real; tool=$(command -v " + name + "); cp -L $tool /root/real/\n" +
		"echo " + shellQuote(wrapper) + " >/root/wrapper; chmod +x /root/wrapper; mount --bind /root/wrapper $tool"
}

// initialSourceLost loses the node that was to provide the first data of two volumes. One has never come up there. The
// other has begun to sync, while the controller was down.
func initialSourceLost(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	first, source := l.Node(1), l.Node(3)
	mustShell(ctx, t, source, wrapTool("drbdadm", `case "$*" in *adjust*) exit 1;; esac`))
	for _, name := range []string{"vol", "used"} {
		c.runCLI(ctx, t, "resource-definition", "create", name)
		c.runCLI(ctx, t, "resource-definition", "set-property", name, "DrbdOptions/ForceInitialSync", "True")
		c.runCLI(ctx, t, "volume-definition", "create", name, "40M")
	}
	c.runCLI(ctx, t, "resource-definition", "drbd-options", "used", "--c-max-rate", "250K")
	for _, name := range []string{"vol", "used"} {
		// The error of n3 is expected.
		_, _ = first.Run(ctx, vm.BinaryClient, "resource", "create", "n3", "n1", "n2", name, "--storage-pool", pool)
		c.awaitDisks(ctx, t, name, "Inconsistent Connecting", "Inconsistent Connecting", "")
	}
	noError(t, first.KillDaemon(ctx, vm.BinaryController))
	noError(t, source.KillDaemon(ctx, vm.BinarySatellite))
	mustShell(ctx, t, source, "/root/real/drbdadm -c /var/lib/linstor.d/used.res adjust used")
	c.awaitScript(ctx, t, source, "the resync", "[ $(drbdsetup status used | grep -c SyncSource) = 2 ]")
	source.PowerOff()
	noError(t, l.StartController(ctx))
	c.awaitOutput(ctx, t, "OFFLINE", "node", "list", "--nodes", "n3")
	c.runCLI(ctx, t, "node", "lost", "n3")
	c.awaitListed(ctx, t, "vol", 2)
	c.checkData(ctx, t, overwrite(ctx, t, first, c.device(ctx, t, first, "vol")), 1, 2)
	c.await(ctx, t, "the alert about 'used'", func() (bool, string) {
		out, _ := first.Run(ctx, vm.BinaryClient, "--no-color", "status")
		return strings.Contains(out, "resource-definition delete used"), out
	})
	if out := mustRun(ctx, t, first, "drbdsetup", "status", "used"); strings.Contains(out, upToDate) {
		t.Errorf("a partly synced disk was declared UpToDate:\n%s", out)
	}
}

// openedDuringDeletion mounts a volume after the nodes have found it unused and are about to stop it: first
// for the deletion of that volume alone, and then for the deletion of the resource.
func openedDuringDeletion(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicasAlone(ctx, t, l)
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	user := l.Node(2)
	dev := c.device(ctx, t, user, "vol")
	mustRun(ctx, t, user, "mkfs.ext4", "-q", dev)
	shellOnAll(ctx, t, l, wrapTool("drbdsetup",
		`case $1 in down|resource-options) touch /run/stopping; until [ -e /run/go ]; do sleep 0.2; done;; esac`))
	for _, command := range []string{"volume-definition delete vol 0", "resource-definition delete vol"} {
		c.awaitUnused(ctx, t, "vol")
		shellOnAll(ctx, t, l, "rm -f /run/stopping /run/go")
		mustShell(ctx, t, l.Node(1), vm.BinaryClient+" "+command+" >/run/delete.log 2>&1 &")
		for _, n := range l.Nodes() {
			c.awaitScript(ctx, t, n, "the start of "+command, "test -e /run/stopping")
		}
		mustShell(ctx, t, user, "mount "+dev+" /mnt; echo early >/mnt/data; sync")
		shellOnAll(ctx, t, l, "touch /run/go")
		c.awaitScript(ctx, t, l.Node(1), "the failure of "+command, "grep -q 'has been opened' /run/delete.log")
		mustShell(ctx, t, user, "echo late >>/mnt/data; sync")
		c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
		mustShell(ctx, t, user, "umount /mnt")
		for _, n := range l.Nodes() {
			got := mustShell(ctx, t, n, "mount "+dev+" /mnt; cat /mnt/data; umount /mnt")
			if strings.Join(strings.Fields(got), " ") != "early late" {
				t.Errorf("after %s, %s reads %q", command, n.Name(), got)
			}
		}
	}
	c.awaitUnused(ctx, t, "vol")
	c.runCLI(ctx, t, "volume-definition", "delete", "vol", "1")
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitDisks(ctx, t, "vol", "", "", "")
}

// openedDuringRollback mounts a volume when the nodes are about to take it down for a rollback.
func openedDuringRollback(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicasAlone(ctx, t, l)
	user := l.Node(2)
	dev := c.device(ctx, t, user, "vol")
	mustRun(ctx, t, user, "mkfs.ext4", "-q", dev)
	c.awaitUnused(ctx, t, "vol")
	c.runCLI(ctx, t, "snapshot", "create", "vol", "empty")
	shellOnAll(ctx, t, l, wrapTool("drbdsetup",
		`[ "$1" != down ] || { touch /run/stopping; until [ -e /run/go ]; do sleep 0.2; done; }`))
	mustShell(ctx, t, l.Node(1), vm.BinaryClient+" snapshot rollback vol empty >/run/rollback.log 2>&1 &")
	for _, n := range l.Nodes() {
		c.awaitScript(ctx, t, n, "the start of the rollback", "test -e /run/stopping")
	}
	mustShell(ctx, t, user, "mount "+dev+" /mnt; echo early >/mnt/data; sync")
	shellOnAll(ctx, t, l, "touch /run/go")
	mustShell(ctx, t, user, "echo late >>/mnt/data; sync")
	c.awaitOutput(ctx, t, "rollback", "operation", "list", "--states", "failed")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	mustShell(ctx, t, user, "umount /mnt")
	for _, n := range l.Nodes() {
		got := mustShell(ctx, t, n, "mount "+dev+" /mnt; cat /mnt/data; umount /mnt")
		if strings.Join(strings.Fields(got), " ") != "early late" {
			t.Errorf("%s reads %q", n.Name(), got)
		}
	}
	c.awaitUnused(ctx, t, "vol")
	c.rollBack(ctx, t, "vol", "empty")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	mustShell(ctx, t, user, "mount "+dev+" /mnt; test ! -e /mnt/data; umount /mnt")
}
