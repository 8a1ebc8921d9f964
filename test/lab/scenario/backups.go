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

// bucketAt is where the S3 server of a scenario listens on node 1.
const bucketAt = "http://10.77.0.1:7070"

// startBucket runs an S3 server with the bucket "backups" on node 1, and makes it the remote "store".
func (c cluster) startBucket(ctx context.Context, t *testing.T) {
	t.Helper()
	c.startS3(ctx, t)
	c.client(ctx, t, "encryption", "create-passphrase", "--passphrase", "hush")
	c.createRemote(ctx, t, "store")
}

func (c cluster) startS3(ctx context.Context, t *testing.T) {
	t.Helper()
	program, err := s3.BuildServer(ctx, t.TempDir())
	do(t, err)
	f, err := os.Open(program)
	do(t, err)
	defer f.Close() // it was only read
	n := c.lab.Node(1)
	do(t, n.Put(ctx, "/usr/local/bin/versitygw", 0o755, f))
	script(ctx, t, n, "mkdir -p /srv/s3/backups")
	_, err = n.Daemon(ctx, "versitygw", []string{"ROOT_ACCESS_KEY=access", "ROOT_SECRET_KEY=secret-key"},
		"/usr/local/bin/versitygw", "--port", strings.TrimPrefix(bucketAt, "http://"), "posix", "/srv/s3")
	do(t, err)
	script(ctx, t, n, `for i in $(seq 300); do [[ -n $(ss -Hltn 'sport = :7070') ]] && exit 0; sleep 0.2; done; cat /var/log/lab/versitygw.log >&2; exit 1`)
}

func (c cluster) createRemote(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	c.client(ctx, t, "remote", "create", "s3", name, bucketAt, "backups", "us-east-1", "access", "secret-key", "--use-path-style")
}

// awaitBackups waits until so many backups of the volume are complete.
func (c cluster) awaitBackups(ctx context.Context, t *testing.T, want int) {
	t.Helper()
	c.awaitMoving(ctx, t, "complete backups", func() (bool, string) {
		out := c.client(ctx, t, "--no-color", "backup", "list", "store")
		if strings.Contains(out, "Not restorable") {
			t.Fatalf("a backup has failed:\n%s", out)
		}
		good := strings.Count(out, "Success")
		return good == want, fmt.Sprintf("%d complete, %d under way", good, strings.Count(out, "Shipping"))
	})
}

// dirtyPool makes a thin pool that hands out chunks with former data in them.
const dirtyPool = `vgcreate -qq used /dev/disk/by-id/virtio-n1-data2; lvcreate -qq --type thin-pool --zero n -L 256M -n pool used
{ yes LEFT-BEHIND || true; } | dd of=/dev/mapper/used-pool_tdata bs=1M count=128 iflag=fullblock conv=fsync status=none`

// backupUnderLoad: a volume is backed up while it is written to, and the node that sends it loses its
// power in the middle. The backup is completed once the node is back. Restored on another node, it has
// all that was synced before, a file system that is whole, and nothing of former volumes in its pool.
func backupUnderLoad(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.startBucket(ctx, t)
	c.client(ctx, t, "resource-group", "spawn-resources", replicas, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(2), "vol")
	want := script(ctx, t, l.Node(2), "dd if=/dev/urandom of=/mnt/before bs=1M count=40 conv=fsync status=none; sync; sha256sum </mnt/before")

	c.client(ctx, t, "controller", "set-property", "BackupShipping/MaxRate", "1024")
	c.client(ctx, t, "backup", "create", "store", "vol", "--node", "n3")
	c.await(ctx, t, "a part in the bucket", func() (bool, string) {
		out := script(ctx, t, l.Node(1), "find /srv/s3 -type f -size +4M")
		return out != "", out + c.client(ctx, t, "--no-color", "backup", "list", "store")
	})
	l.Node(3).PowerOff()
	c.awaitWrites(ctx, t, l.Node(2))
	c.client(ctx, t, "controller", "set-property", "BackupShipping/MaxRate", "0")
	do(t, l.Node(3).PowerOn(ctx))
	do(t, l.Node(3).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitBackups(ctx, t, 1)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.await(ctx, t, "a second backup", func() (bool, string) {
		// A disk is UpToDate before its resync with each further peer has ended.
		out, err := l.Node(1).Run(ctx, vm.BinaryClient, "backup", "create", "store", "vol", "--node", "n3")
		return err == nil, fmt.Sprint(out, err)
	})
	c.awaitBackups(ctx, t, 2)

	script(ctx, t, l.Node(1), dirtyPool)
	c.client(ctx, t, "storage-pool", "create", "lvmthin", "n1", "used", "used/pool")
	c.client(ctx, t, "backup", "restore", "store", "n1", "copy", "--resource", "vol", "--storpool-rename", pool+"=used")
	c.awaitListed(ctx, t, "copy", 1)
	script(ctx, t, l.Node(1), "! grep -aq LEFT-BEHIND "+c.device(ctx, t, l.Node(1), "copy"))
	got := script(ctx, t, l.Node(1), "mkdir -p /run/copy && mount "+c.device(ctx, t, l.Node(1), "copy")+` /run/copy
sha256sum </run/copy/before
umount /run/copy
e2fsck -fn `+c.device(ctx, t, l.Node(1), "copy")+" >&2")
	if got != want {
		t.Errorf("the restored volume has %s, want %s", got, want)
	}
	c.stopLoad(ctx, t, l.Node(2))
	c.drill(ctx, t, "vol")
	c.verify(ctx, t, l.Node(2), "vol")
}

// drill restores the newest backup of a resource with an ext4 on trial.
func (c cluster) drill(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	c.client(ctx, t, "backup", "verify", "store", "--resource", resource, "--restore")
	var out string
	c.await(ctx, t, "the end of the drill", func() (bool, string) {
		out = c.client(ctx, t, "--no-color", "backup", "list", "store")
		return strings.Contains(out, "restore-tested") || strings.Contains(out, "Verification failed"), out
	})
	if !strings.Contains(out, "ext4 checked") {
		t.Errorf("the drill has not checked the file system:\n%s", out)
	}
}

// fiftyBackups: fifty resources that are due in the same minute are all backed up.
func fiftyBackups(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	c.startBucket(ctx, t)
	c.client(ctx, t, "resource-group", "create", "single", "--place-count", "1", "--storage-pool", pool, "--layer-list", "storage")
	c.client(ctx, t, "volume-group", "create", "single")
	for i := range 50 {
		c.client(ctx, t, "resource-group", "spawn-resources", "single", fmt.Sprint("vol", i), "8M")
	}
	c.client(ctx, t, "schedule", "create", "daily", strings.TrimSpace(script(ctx, t, l.Node(1), `date -d '1 minute' '+%-M %-H * * *'`)))
	c.client(ctx, t, "backup", "schedule", "enable", "store", "daily")
	c.awaitBackups(ctx, t, 50)
}
