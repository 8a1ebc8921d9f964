package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// recordCryptsetup wraps cryptsetup to record its arguments and standard input, so that the scenario learns
// the volume key.
const recordCryptsetup = `
mkdir -p /root/rec
tool=$(command -v cryptsetup)
mv $tool $tool.real
cat >$tool <<END
#!/bin/bash
n=\$(date +%s%N).\$\$
printf '%s\n' "\$*" >>/root/rec/argv
case "\$*" in
*--key-file*-*|*ChangeKey*) cat >/root/rec/in.\$n; exec $tool.real "\$@" </root/rec/in.\$n ;;
esac
exec $tool.real "\$@"
END
chmod 755 $tool
sync # the power is cut soon`

// findKey searches arguments, logs and state directories, including the controller's database, for the volume
// key and the master passphrase.
const findKey = `
# A file that was written right before the power cut may be empty.
cp $(find /root/rec -name 'in.*' -size +15c | sort | head -n 1) /root/key
printf '%s' "correct horse" >/root/master
for place in /root/rec/argv /var/log /var/lib/holdfast /var/lib/holdfast-satellite /etc; do
	[ -e $place ] || continue
	for what in key master; do
		hits=$(grep -rlaF -f /root/$what $place) || continue
		echo "the $what is in $hits"
	done
done
cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' ' ' | grep -F -f /root/key && echo "the key is in a command line"
true`

// luksLayer tests an encrypted replicated volume. It must keep its data across restarts, a power failure and
// a resize, and stay locked until the master passphrase is entered, without affecting other volumes. Its key
// must not leak.
func luksLayer(ctx context.Context, t *testing.T, l *vm.Lab) {
	const passphrase = "correct horse battery"
	c := bringUpReplicated(ctx, t, l)
	shellOnAll(ctx, t, l, recordCryptsetup)
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", passphrase)
	c.defineResource(ctx, t, "vol", "64M", "drbd,luks,storage")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.placeReplica(ctx, t, "vol", l.Node(1))
	c.placeReplica(ctx, t, "vol", l.Node(2))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	n := l.Node(2)
	dev := c.device(ctx, t, n, "vol")
	sum := createTestFile(ctx, t, n, dev, "/mnt", 16)
	c.restartSatellite(ctx, t, n)
	checkSum(t, "after a satellite restart", mustShell(ctx, t, n, "sha256sum </mnt/data"), sum)
	c.checkCiphertext(ctx, t, n)
	c.reboot(ctx, t)
	c.checkLocked(ctx, t)
	c.spawn(ctx, t, "other", "20M")
	c.runCLI(ctx, t, "resource-definition", "delete", "other")
	if out, err := l.Node(1).Run(ctx, vm.BinaryClient, "encryption", "enter-passphrase", "--passphrase",
		"wrong"); err == nil {
		t.Errorf("a wrong passphrase was accepted:\n%s", out)
	}
	c.runCLI(ctx, t, "encryption", "enter-passphrase", "--passphrase", passphrase)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	checkSum(t, "after the reboot", mountAndChecksum(ctx, t, n, dev), sum)
	// After the power failure, the replicas resync once both are connected.
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	c.awaitListed(ctx, t, "vol", 2)
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "96M")
	c.awaitSize(ctx, t, n, dev, 96)
	checkSum(t, "after the resize", mountAndChecksum(ctx, t, n, dev), sum)
	for _, m := range l.Nodes()[:2] {
		if found := mustShell(ctx, t, m, findKey); found != "" {
			t.Errorf("%s: %s", m.Name(), found)
		}
	}
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitVolumes(ctx, t, nil)
	c.checkNoDevices(ctx, t, "vol_00000")
}

// checkCiphertext checks that the backing device shows a LUKS container and no file system.
func (c cluster) checkCiphertext(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	got := mustShell(ctx, t, n, "blkid -p -o value -s TYPE /dev/vg/vol_00000; dmsetup table --target crypt | wc -l")
	if got != "crypto_LUKS\n1" {
		t.Errorf("the backing device is %q, want crypto_LUKS and one open container", got)
	}
}

// checkLocked waits until the volume is reported as locked and checks that no container is open.
func (c cluster) checkLocked(ctx context.Context, t *testing.T) {
	t.Helper()
	c.await(ctx, t, "the volume to be reported as locked", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "explain", "resource", "vol")
		return strings.Contains(strings.Join(strings.Fields(out), " "), "enter-passphrase"), out
	})
	for _, n := range c.lab.Nodes()[:2] {
		if open := mustShell(ctx, t, n, "dmsetup ls --target crypt"); open != "" && open != "No devices found" {
			t.Errorf("%s: %s is open without the passphrase", n.Name(), open)
		}
	}
}

// thinLUKS creates an empty encrypted volume. It must stay thin, and read the same on all replicas, also on one that
// is added later.
func thinLUKS(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := cluster{lab: l}
	// Zeroing is LVM's default. Without it, unwritten parts of a chunk differ between the nodes.
	shellOnAll(ctx, t, l, thinPool+"lvchange -qq --zero y vg/pool")
	c.startDaemons(ctx, t)
	c.register(ctx, t)
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", "correct horse battery")
	c.defineResource(ctx, t, "vol", "200M", "drbd,luks,storage")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	for _, n := range []*vm.Node{l.Node(1), l.Node(2)} {
		// The LUKS header takes 16 MiB.
		mustShell(ctx, t, n, `used=$(lvs --noheadings -o data_percent --select lv_name=vol_00000)
echo "$used % are allocated"; [ ${used%.*} -lt 15 ]`)
	}
	mustShell(ctx, t, l.Node(1), "dd if=/dev/urandom bs=4k count=3 seek=5001 oflag=direct conv=nocreat of="+
		c.device(ctx, t, l.Node(1), "vol"))
	c.placeReplica(ctx, t, "vol", l.Node(3))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	const digest = "dd if=/dev/mapper/Linstor-Crypt-vol_00000 bs=1M count=200 iflag=direct status=none | md5sum"
	want := mustShell(ctx, t, l.Node(1), digest)
	checkSum(t, "on the replica without a sync", mustShell(ctx, t, l.Node(2), digest), want)
	checkSum(t, "on the later replica", mustShell(ctx, t, l.Node(3), digest), want)
}
