package scenario

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const (
	// initOnDisk first offers a disk with a file system, which must survive the refusal.
	initOnDisk = `dpkg -i /root/release/holdfast-{client,satellite,controller}_*.deb >/dev/null
mkfs.ext4 -q /dev/vdb
if holdfast cluster init --local --device /dev/vdb --yes 2>&1; then exit 1; fi
test "$(blkid -p -o value -s TYPE /dev/vdb)" = ext4
wipefs -qa /dev/vdb; holdfast cluster init --local --device /dev/vdb --yes`
	// everydayTasks ends with the same file in three mounted volumes.
	everydayTasks = `holdfast encryption create-passphrase --passphrase 'correct horse battery'
holdfast volume create secret 64M --encrypted --fs ext4; holdfast volume mount secret /srv/secret
holdfast volume create db 64M; holdfast volume mount db /srv/db
head -c 8M /dev/urandom | tee /root/data /srv/secret/data >/srv/db/data
holdfast snapshot create db before; rm /srv/db/data
holdfast volume unmount db; holdfast snapshot restore db before --yes; holdfast volume mount db /srv/db
holdfast volume resize db 200M; test "$(df --output=size -BM /srv/db | tr -dc 0-9)" -gt 150
holdfast volume clone db copy; holdfast volume delete copy --yes; holdfast volume undelete copy
holdfast volume mount copy /srv/copy; sync`
	plainVolumesMounted = `cmp /root/data /srv/db/data; cmp /root/data /srv/copy/data; holdfast volume list`
	unlockVolumes       = `if mountpoint -q /srv/secret; then echo "mounted without the passphrase" >&2; exit 1; fi
holdfast encryption enter-passphrase --passphrase 'correct horse battery'`
)

// oneHostDisk runs the everyday commands on a single host with an LVM thin pool, and then cuts its power.
func oneHostDisk(ctx context.Context, t *testing.T, l *vm.Lab) {
	prepareHosts(ctx, t, l)
	c, n := cluster{lab: l}, l.Node(1)
	t.Log(mustShell(ctx, t, n, initOnDisk))
	t.Log(mustShell(ctx, t, n, everydayTasks))
	n.PowerOff()
	noError(t, n.PowerOn(ctx))
	c.awaitScript(ctx, t, n, "the mounts after the boot", plainVolumesMounted)
	t.Log(mustShell(ctx, t, n, unlockVolumes))
	c.awaitScript(ctx, t, n, "the encrypted mount", "cmp /root/data /srv/secret/data")
}

// awaitScript repeats a script until it succeeds.
func (c cluster) awaitScript(ctx context.Context, t *testing.T, n *vm.Node, what, script string) {
	t.Helper()
	c.await(ctx, t, what, func() (bool, string) {
		out, err := n.Shell(ctx, script)
		return err == nil, fmt.Sprint(out, err)
	})
}
