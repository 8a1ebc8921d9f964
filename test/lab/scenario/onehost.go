package scenario

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const oneHostPage = "../../docs/tutorials/one-host.md"

const (
	// enlargeVarLib moves /var/lib to a disk, because the root file system has no room for a pool image. The lab
	// does not announce disks to udev at boot, so systemd would wait in vain for a path in /dev.
	enlargeVarLib = `mkfs.ext4 -q -d /var/lib /dev/vdb; ln -s /dev/vdb /var-lib-disk
printf '%s\n' [Mount] What=/var-lib-disk Where=/var/lib Type=ext4 >/etc/systemd/system/var-lib.mount
udevadm trigger --settle /dev/vdb; systemctl daemon-reload; systemctl start var-lib.mount`
	// mountNeighbors leaves a mounted volume that has grown, and an entry whose name now belongs to another volume.
	mountNeighbors = `spawn() { holdfast resource-group spawn-resources DfltRscGrp "$1" 64M; }
spawn grown; holdfast volume mount grown /srv/grown; holdfast volume-definition set-size grown 0 160M
timeout 120 sh -c 'until [ "$(df --output=size -BM /srv/grown | tr -dc 0-9)" -gt 100 ]; do sleep 1; done'
spawn reused; holdfast volume mount reused /srv/reused; umount /srv/reused
timeout 120 sh -c 'until holdfast resource-definition delete reused; do sleep 1; done'
spawn reused; mkfs.ext4 -q /dev/holdfast/reused/0; sync`
	// mountWithoutDisk mounts a volume on a node that has no disk of it.
	mountWithoutDisk = `holdfast volume create far 64M --replicas 3; holdfast volume mount far /srv/far
head -c 8M /dev/urandom | tee /root/data >/srv/far/data; holdfast volume unmount far
holdfast resource delete n1 far; holdfast volume mount far /srv/far
drbdsetup status far | grep -q '^  disk:Diskless'; cmp /root/data /srv/far/data; holdfast volume unmount far`
	mountedAgain = `grep -qx 'written on n1' /srv/files/hello; mountpoint /srv/grown
test "$(findmnt -no FSTYPE /var/lib/holdfast-pool)" = xfs; systemctl is-active holdfast-controller holdfast-satellite`
	// removeNeighbors also restores the ssh server, which the reboot has stopped.
	removeNeighbors = `if mountpoint -q /srv/reused; then echo "another volume was mounted" >&2; exit 1; fi
holdfast cluster init --local
for v in grown reused; do holdfast volume unmount $v; holdfast resource-definition delete $v; done
mkdir -p /run/sshd; systemd-run -q /usr/sbin/sshd -D -f /dev/null -h /root/.ssh/id_ed25519`
)

// oneHost follows the tutorial for one host, with a loss of power before the cluster grows to three.
func oneHost(ctx context.Context, t *testing.T, l *vm.Lab) {
	prepareHosts(ctx, t, l)
	noError(t, l.Each(ctx, func(ctx context.Context, n *vm.Node) error { return n.GrowDisk(ctx, 1, 4<<30) }))
	shellOnAll(ctx, t, l, enlargeVarLib)
	n := l.Node(1)
	mustShell(ctx, t, n, "dpkg -i /root/release/holdfast-{client,satellite,controller}_*.deb")
	page, err := os.ReadFile(oneHostPage)
	noError(t, err)
	steps, _, _ := strings.Cut(string(page), "### Volumes without DRBD")
	var out string
	for _, step := range tutorialStep.FindAllStringSubmatch(steps, -1) {
		command := step[1]
		if strings.HasPrefix(command, "apt-get") {
			continue
		}
		if strings.Contains(command, "--nodes") {
			rebootOneHost(ctx, t, cluster{lab: l})
		}
		out, err = n.RunInput(ctx, "y\n", "bash", "-ec", "cd /root/release; "+command)
		t.Logf("$ %s\n%s", command, out)
		noError(t, err)
	}
	if strings.TrimSpace(out) != "written on n1" {
		t.Errorf("the tutorial's last command printed %q", out)
	}
	t.Log(mustShell(ctx, t, n, mountWithoutDisk))
}

func rebootOneHost(ctx context.Context, t *testing.T, c cluster) {
	t.Helper()
	n := c.lab.Node(1)
	t.Log(mustShell(ctx, t, n, mountNeighbors))
	n.PowerOff()
	noError(t, n.PowerOn(ctx))
	c.awaitScript(ctx, t, n, "the mounts after the boot", mountedAgain)
	t.Log(mustShell(ctx, t, n, removeNeighbors))
}
