package scenario

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
	"github.com/holdfast-storage/holdfast/test/s3"
)

// s3Endpoint is the address of the S3 server on node 1.
const s3Endpoint = "http://10.77.0.1:7070"

// startBucket starts an S3 server with the bucket "backups" on node 1 and registers it as the remote "store".
func (c cluster) startBucket(ctx context.Context, t *testing.T) {
	t.Helper()
	c.startS3(ctx, t)
	c.runCLI(ctx, t, "encryption", "create-passphrase", "--passphrase", "hush")
	c.createRemote(ctx, t, "store")
}

func (c cluster) startS3(ctx context.Context, t *testing.T) {
	t.Helper()
	binary, err := s3.BuildServer(ctx, t.TempDir())
	noError(t, err)
	f, err := os.Open(binary)
	noError(t, err)
	defer f.Close() // read-only
	n := c.lab.Node(1)
	noError(t, n.Put(ctx, "/usr/local/bin/versitygw", 0o755, f))
	mustShell(ctx, t, n, "mkdir -p /srv/s3/backups")
	_, err = n.Daemon(ctx, "versitygw", []string{"ROOT_ACCESS_KEY=access", "ROOT_SECRET_KEY=secret-key"},
		"/usr/local/bin/versitygw", "--port", strings.TrimPrefix(s3Endpoint, "http://"), "posix", "/srv/s3")
	noError(t, err)
	mustShell(ctx, t, n, `for i in $(seq 300); do [[ -n $(ss -Hltn 'sport = :7070') ]] && exit 0; sleep 0.2; done; `+
		`cat /var/log/lab/versitygw.log >&2; exit 1`)
}

func (c cluster) createRemote(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	c.runCLI(ctx, t, "remote", "create", "s3", name, s3Endpoint, "backups", "us-east-1", "access", "secret-key",
		"--use-path-style")
}

// awaitBackups waits until the remote has want complete backups.
func (c cluster) awaitBackups(ctx context.Context, t *testing.T, want int) {
	t.Helper()
	c.awaitProgress(ctx, t, "complete backups", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "backup", "list", "store")
		if strings.Contains(out, "Not restorable") {
			t.Fatalf("a backup has failed:\n%s", out)
		}
		complete := strings.Count(out, "Success")
		return complete == want, fmt.Sprintf("%d complete, %d in progress", complete, strings.Count(out, "Shipping"))
	})
}

// dirtyPool creates a thin pool whose unallocated chunks contain old data.
const dirtyPool = `vgcreate -qq used /dev/disk/by-id/virtio-n1-data2; lvcreate -qq --type thin-pool --zero n -L 256M -n pool used
{ yes LEFT-BEHIND || true; } | dd of=/dev/mapper/used-pool_tdata bs=1M count=128 iflag=fullblock conv=fsync status=none`

// backupUnderLoad backs up a volume during writes and powers off the sending node midway. The backup must
// complete when the node returns. A restore on another node must contain all data that was synced before the
// backup, a consistent file system, and no old data from the thin pool.
func backupUnderLoad(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.startBucket(ctx, t)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(2), "vol")
	want := mustShell(ctx, t, l.Node(2),
		"dd if=/dev/urandom of=/mnt/before bs=1M count=40 conv=fsync status=none; sync; sha256sum </mnt/before")

	c.runCLI(ctx, t, "controller", "set-property", "BackupShipping/MaxRate", "1024")
	c.runCLI(ctx, t, "backup", "create", "store", "vol", "--node", "n3", "--no-wait")
	c.await(ctx, t, "an uploaded part in the bucket", func() (bool, string) {
		out := mustShell(ctx, t, l.Node(1), "find /srv/s3 -type f -size +4M")
		return out != "", out + c.runCLI(ctx, t, "--no-color", "backup", "list", "store")
	})
	l.Node(3).PowerOff()
	c.awaitWrites(ctx, t, l.Node(2))
	c.runCLI(ctx, t, "controller", "set-property", "BackupShipping/MaxRate", "0")
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitBackups(ctx, t, 1)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.await(ctx, t, "a second backup", func() (bool, string) {
		// A disk is UpToDate before its resync with each further peer has ended.
		out, err := l.Node(1).Run(ctx, vm.BinaryClient, "backup", "create", "store", "vol", "--node", "n3")
		return err == nil, fmt.Sprint(out, err)
	})
	c.awaitBackups(ctx, t, 2)

	mustShell(ctx, t, l.Node(1), dirtyPool)
	c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", "n1", "used", "used/pool")
	c.runCLI(ctx, t, "resource-group", "create", "lone", "--place-count", "1")
	c.runCLI(ctx, t, "backup", "restore", "store", "n1", "copy", "--resource", "vol", "--storpool-rename", pool+"=used",
		"--target-resource-group", "lone")
	c.awaitListed(ctx, t, "copy", 1)
	mustShell(ctx, t, l.Node(1), "! grep -aq LEFT-BEHIND "+c.device(ctx, t, l.Node(1), "copy"))
	got := mustShell(ctx, t, l.Node(1), "mkdir -p /run/copy && mount "+c.device(ctx, t, l.Node(1), "copy")+` /run/copy
sha256sum </run/copy/before
umount /run/copy
e2fsck -fn `+c.device(ctx, t, l.Node(1), "copy")+" >&2")
	if got != want {
		t.Errorf("the restored volume has %s, want %s", got, want)
	}
	c.stopLoad(ctx, t, l.Node(2))
	c.testRestore(ctx, t, "vol")
	c.verifyLoad(ctx, t, l.Node(2), "vol")
}

// restoreEverything restores an encrypted chain after its resource and its group were deleted, and reads every replica.
func restoreEverything(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.startBucket(ctx, t)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "32M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	device := c.device(ctx, t, l.Node(1), "vol")
	want := mustShell(ctx, t, l.Node(1), `{ holdfast remote generate-key /run/key
holdfast remote modify s3 store --encryption-key-file /run/key
mkfs.ext4 -q `+device+`; mount `+device+` /mnt
head -c 8M /dev/urandom >/mnt/old; holdfast backup create store vol -s s1 --wait
rm /mnt/old; sync; fstrim /mnt; head -c 3M /dev/urandom >/mnt/data; holdfast backup create store vol -s s2 --wait
holdfast backup list store --details | grep 's2.*vol_back.*file-system'; } >&2
sha256sum </mnt/data; umount /mnt`)
	mustShell(ctx, t, l.Node(1), `exec >&2; holdfast snapshot delete vol s1; holdfast snapshot delete vol s2
holdfast resource-definition delete vol; holdfast resource-group delete `+twoReplicaGroup+`
holdfast backup restore store --all --wait`)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	for _, n := range l.Nodes() {
		got := mustShell(ctx, t, n, "mount "+c.device(ctx, t, n, "vol")+" /mnt; sha256sum </mnt/data; umount /mnt")
		if got != want {
			t.Errorf("%s has %s, want %s", n.Name(), got, want)
		}
	}
}

// testRestore runs a restore test of the newest backup of a resource that contains an ext4 file system.
func (c cluster) testRestore(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	c.runCLI(ctx, t, "backup", "verify", "store", "--resource", resource, "--restore")
	var out string
	c.await(ctx, t, "the end of the restore test", func() (bool, string) {
		out = c.runCLI(ctx, t, "--no-color", "backup", "list", "store")
		return strings.Contains(out, "restore-tested") || strings.Contains(out, "Verification failed"), out
	})
	if !strings.Contains(out, "ext4 checked, content matches") {
		t.Errorf("the restore test did not check the file system:\n%s", out)
	}
}

// fiftyBackups checks that 50 resources that are scheduled for the same minute are all backed up.
func fiftyBackups(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	c.startBucket(ctx, t)
	c.runCLI(ctx, t, "resource-group", "create", "single", "--place-count", "1", "--storage-pool", pool,
		"--layer-list", "storage")
	c.runCLI(ctx, t, "volume-group", "create", "single")
	for i := range 50 {
		c.runCLI(ctx, t, "resource-group", "spawn-resources", "single", fmt.Sprint("vol", i), "8M")
	}
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "schedule", "create", "daily",
		strings.TrimSpace(mustShell(ctx, t, l.Node(1), `date -d '1 minute' '+%-M %-H * * *'`)))
	c.runCLI(ctx, t, "backup", "schedule", "enable", "store", "daily")
	c.awaitBackups(ctx, t, 50)
}

// incrementalReads changes 1 % of a replicated thin volume, and counts what the backup reads from the pool.
func incrementalReads(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.startBucket(ctx, t)
	c.allowSlowSnapshots(ctx, t)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "400M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	n, device := l.Node(1), c.device(ctx, t, l.Node(1), "vol")
	t.Log(mustShell(ctx, t, n, `sectors() { awk '{print $3}' /sys/block/$(basename $(realpath $data))/stat; }
data=/dev/mapper/vg-pool_tdata
{ yes old || true; } | dd of=`+device+` bs=1M count=100 iflag=fullblock oflag=direct status=none
mkfs.ext4 -q -F -E nodiscard `+device+` 8M
holdfast backup create store vol --node n1 -s s1 --wait >&2
for i in $(seq 64); do
	dd if=/dev/urandom of=`+device+` bs=64k count=1 seek=$((128 + i * 23)) oflag=direct status=none
done
before=$(sectors)
holdfast backup create store vol --node n1 -s s2 --wait >&2
kib=$((($(sectors) - before) / 2))
echo "the incremental backup read $kib KiB of 409600 KiB"
((kib > 0 && kib <= 3 * 4096))`))
	c.testRestore(ctx, t, "vol")
}
