package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

func (c cluster) exportDatabase(ctx context.Context) error {
	_, err := c.lab.Node(1).Shell(ctx, "rm -f /root/old.json; holdfast-controller db export /root/old.json")
	return err
}

func (c cluster) importDatabase(ctx context.Context) error {
	n := c.lab.Node(1)
	if err := n.KillDaemon(ctx, vm.BinaryController); err != nil {
		return err
	}
	// The killed controller may still hold the database.
	const script = `for i in $(seq 30); do holdfast-controller db import --force /root/old.json && exit; sleep 1; done
exit 1`
	if _, err := n.Shell(ctx, script); err != nil {
		return err
	}
	return c.lab.StartController(ctx)
}

// oldDatabase restores, under load, a database that knows neither the diskless Primary of one resource nor the
// rollback and a new LUKS key of another.
func oldDatabase(ctx context.Context, t *testing.T, l *vm.Lab) {
	const passphrase = "correct horse battery"
	c, writer := bringUpReplicated(ctx, t, l), l.Node(4)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", passphrase)
	// Argon2 takes minutes in an emulated VM, which also rules out a change of the passphrase.
	c.runCLI(ctx, t, "controller", "set-property", "--", "StorDriver/LuksFormatOptions",
		"--pbkdf=pbkdf2 --pbkdf-force-iterations=1000")
	for name, layers := range map[string]string{"vol": "drbd,storage", "secret": "drbd,luks,storage"} {
		c.defineResource(ctx, t, name, "64M", layers)
		c.runCLI(ctx, t, "resource", "create", "n1", "n2", "n3", name, "--storage-pool", pool)
		c.awaitDisks(ctx, t, name, upToDate, upToDate, upToDate)
	}
	c.awaitListed(ctx, t, "secret", 3)
	c.runCLI(ctx, t, "snapshot", "create", "n1", "n2", "secret", "before") // the rollback formats n3 with a new key
	noError(t, c.exportDatabase(ctx))

	c.rollBack(ctx, t, "secret", "before")
	c.awaitListed(ctx, t, "secret", 3)
	sum := createTestFile(ctx, t, l.Node(2), c.device(ctx, t, l.Node(2), "secret"), "/run/fill", 8)
	mustRun(ctx, t, l.Node(2), "umount", "/run/fill")
	c.runCLI(ctx, t, "resource", "make-available", writer.Name(), "vol")
	c.startLoad(ctx, t, writer, "vol")

	shellOnAll(ctx, t, l, "echo 'lab: wiping the controller' >/dev/kmsg")
	noError(t, c.importDatabase(ctx))
	c.await(ctx, t, "safe mode", func() (bool, string) {
		out, err := l.Node(1).Run(ctx, vm.BinaryClient, "controller", "compare")
		return err == nil && strings.Contains(out, "Found changes of resource 'vol'"), out
	})
	c.runCLI(ctx, t, "recover", "--confirm", "--skip-resources", "vol")
	refusal := mustShell(ctx, t, l.Node(1), "holdfast controller compare --confirm 2>&1 || true")
	if !strings.Contains(refusal, "would be interrupted") {
		t.Fatalf("a confirmation that disconnects the Primary was not refused:\n%s", refusal)
	}
	c.runCLI(ctx, t, "recover", "--confirm")
	c.runCLI(ctx, t, "controller", "compare", "--confirm")
	c.runCLI(ctx, t, "encryption", "enter-passphrase", "--passphrase", passphrase)
	c.awaitOnline(ctx, t)
	c.awaitListed(ctx, t, "vol", 3)
	c.awaitWrites(ctx, t, writer)
	if found := strings.Join(c.onEach(ctx, t, disturbances), ""); found != "" {
		t.Errorf("the restore has disturbed DRBD:\n%s", found)
	}
	c.stopLoad(ctx, t, writer)

	// Only a reboot shows whether the database has the key. Each node then reads its own disk.
	mustRun(ctx, t, l.Node(3), "sync")
	l.Node(3).PowerOff()
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Node(3).StartSatellite(ctx))
	for _, name := range []string{"vol", "secret"} {
		c.awaitDisks(ctx, t, name, upToDate, upToDate, upToDate)
		c.awaitListed(ctx, t, name, 3)
	}
	for _, n := range l.Nodes()[:3] {
		c.verifyLoad(ctx, t, n, "vol")
		checkSum(t, "secret on "+n.Name(), mountAndChecksum(ctx, t, n, c.device(ctx, t, n, "secret")), sum)
	}
}
