package scenario

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// The paths are relative to test/lab. 'make lab' builds the release files.
const (
	releaseDir   = "../../dist"
	tutorialPage = "../../docs/tutorials/first-cluster.md"
)

const (
	clusterInit = "cd /root/release; holdfast-*/bin/holdfast cluster init "
	// startSSH replaces the maintainer scripts of openssh-server. Connections are shared because a key exchange
	// takes seconds under emulation.
	startSSH = `useradd -r sshd; mkdir -p /run/sshd /root/.ssh; cd /root/.ssh
cat >id_ed25519; chmod 600 id_ed25519; ssh-keygen -y -f id_ed25519 >authorized_keys
printf '%s\n' 'StrictHostKeyChecking no' 'LogLevel ERROR' 'ControlMaster auto' 'ControlPersist 600' \
	'ControlPath /run/ssh-%h' 'KexAlgorithms curve25519-sha256' >config
systemd-run -q /usr/sbin/sshd -D -f /dev/null -h /root/.ssh/id_ed25519`
	// interruptedInit kills the CLI in the third step, and checks that the installer stops with it.
	interruptedInit = `--nodes n1,n2,n3 --device /dev/vdb --yes >/run/init.log 2>&1 &
while kill -0 $! && ! grep -q '^.3/5' /run/init.log; do sleep 1; done
cat /run/init.log; kill -KILL $! || { cat /run/init.log >&2; exit 1; }
timeout 30 sh -c "while pgrep -f 'holdfast-controlle[r] cluster init'; do sleep 1; done" >/dev/null`
	// configureSlowHost follows "Slow hosts" in docs/operations/controller-ha.md.
	configureSlowHost = `mkdir /etc/linstor
printf '[db]\nlease_seconds = 30\n[satellites]\njoin_token = true\n' >/etc/linstor/linstor.toml`
	// loseDatabase leaves a controller running on an empty database, as after a reinstallation.
	loseDatabase = `systemctl stop holdfast-controller; rm -r /var/lib/linstor/holdfast.db*
systemctl start holdfast-controller`
	readGreeting    = `mount /dev/drbd1000 /mnt; grep -qx 'written on n2' /mnt/hello; umount /mnt`
	hostIsUntouched = `test ! -e /etc/linstor; test ! -e /usr/bin/holdfast; test -z "$(ls -A /root | grep holdfast)"`
)

// tutorialStep matches a command of the tutorial, or a condition to wait for.
var tutorialStep = regexp.MustCompile(`(?m)^(?:\$ (.*)|<!-- test: wait (.*) -->)$`)

// installCluster follows the first tutorial on hosts with systemd and sshd, from the release files. Before
// that, it checks that bad hosts are refused, and interrupts an installation.
func installCluster(controllers int) func(context.Context, *testing.T, *vm.Lab) {
	return func(ctx context.Context, t *testing.T, l *vm.Lab) {
		prepareHosts(ctx, t, l)
		workstation := l.Node(1)
		checkRefusals(ctx, t, l)
		options := ""
		if controllers > 1 {
			options = fmt.Sprintf("--controllers %d ", controllers)
			shellOnAll(ctx, t, l, configureSlowHost)
		}
		t.Log(mustShell(ctx, t, workstation, clusterInit+options+interruptedInit))

		if out := followTutorial(ctx, t, cluster{lab: l}, options); strings.TrimSpace(out) != "written on n2" {
			t.Errorf("the tutorial's last command printed %q", out)
		}
		if out := mustShell(ctx, t, workstation, "lvs --noheadings -o lv_name"); strings.Contains(out, "init-test") ||
			strings.Contains(out, "trash-") {
			t.Errorf("the test volume still exists:\n%s", out)
		}
		checkRecovery(ctx, t, cluster{lab: l})
		if controllers > 1 {
			t.Log(mustShell(ctx, t, l.Node(3), "holdfast-controller member list"))
		} else {
			checkDisasterRecovery(ctx, t, cluster{lab: l})
		}
		wantRefusal(ctx, t, workstation, "--nodes n3 --device /dev/vdb", "installed with n1 as its first host")
	}
}

// checkRecovery ends the tutorial: the failed node boots, and its replica catches up without any help.
func checkRecovery(ctx context.Context, t *testing.T, c cluster) {
	t.Helper()
	failed := c.lab.Node(2)
	failed.PowerOff() // the guest has halted, but the lab still considers it running
	noError(t, failed.PowerOn(ctx))
	awaitHealthy(ctx, t, c)
	mustShell(ctx, t, c.lab.Node(3), "umount /mnt")
	mustShell(ctx, t, failed, readGreeting)
}

// checkDisasterRecovery loses the controller's database, and restores it with the commands of the guide.
func checkDisasterRecovery(ctx context.Context, t *testing.T, c cluster) {
	t.Helper()
	g := openGuide(t, "operations/disaster-recovery.md")
	n := c.lab.Node(1)
	t.Log(mustShell(ctx, t, n, g.script("db export")+loseDatabase+"\n"+g.script("db import")))
	if out := g.run(ctx, n, "--confirm"); !strings.Contains(out, "has left safe mode") {
		t.Errorf("the restored controller was not in safe mode:\n%s", out)
	}
	awaitHealthy(ctx, t, c)
	mustShell(ctx, t, n, readGreeting)
}

func awaitHealthy(ctx context.Context, t *testing.T, c cluster) {
	t.Helper()
	c.await(ctx, t, "a healthy cluster", func() (bool, string) {
		out, _ := c.lab.Node(1).Run(ctx, "holdfast", "status") // it fails until the cluster is healthy
		return strings.Contains(out, "1/1 healthy"), out
	})
}

// prepareHosts boots the VMs with systemd and sshd, and puts the release files on node 1.
func prepareHosts(ctx context.Context, t *testing.T, l *vm.Lab) {
	t.Helper()
	noError(t, l.AddPackages(ctx, "openssh-server"))
	noError(t, l.BootSystemd(ctx))
	key := mustShell(ctx, t, l.Node(1), "ssh-keygen -q -t ed25519 -N '' -f /run/key; cat /run/key")
	noError(t, l.Each(ctx, func(ctx context.Context, n *vm.Node) error {
		_, err := n.RunInput(ctx, strings.TrimSpace(key)+"\n", "bash", "-ec", startSSH)
		return err
	}))
	putRelease(ctx, t, l.Node(1), "*_amd64.deb", "*-linux-amd64.tar.gz")
	mustShell(ctx, t, l.Node(1), "cd /root/release; tar xf *.tar.gz")
}

// putRelease copies the release files that match the patterns to /root/release.
func putRelease(ctx context.Context, t *testing.T, n *vm.Node, patterns ...string) {
	t.Helper()
	mustShell(ctx, t, n, "mkdir /root/release")
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(releaseDir, pattern))
		noError(t, err)
		for _, path := range files {
			f, err := os.Open(path)
			noError(t, err)
			noError(t, n.Put(ctx, "/root/release/"+filepath.Base(path), 0o644, f))
			_ = f.Close() // read-only, and the HTTP client may have closed it
		}
	}
}

// checkRefusals checks that one run reports every bad host, and changes none of the hosts.
func checkRefusals(ctx context.Context, t *testing.T, l *vm.Lab) {
	t.Helper()
	mustShell(ctx, t, l.Node(2), "mkfs.ext4 -q /dev/vdb; udevadm trigger --settle /dev/vdb")
	mustShell(ctx, t, l.Node(3), "mv /etc/os-release /run; echo ID=alpine >/etc/os-release")
	wantRefusal(ctx, t, l.Node(1), "--nodes n1,n2,n3,10.77.0.9 --device /dev/vdb",
		"it has the signature ext4", "the distribution is not supported", "cannot log in",
		"Cannot install on n2, n3, 10.77.0.9. Nothing was changed.")
	shellOnAll(ctx, t, l, hostIsUntouched)
	mustShell(ctx, t, l.Node(2), "e2fsck -n /dev/vdb; wipefs -qa /dev/vdb; udevadm trigger --settle /dev/vdb")
	mustShell(ctx, t, l.Node(3), "mv /run/os-release /etc")
}

func wantRefusal(ctx context.Context, t *testing.T, n *vm.Node, options string, messages ...string) {
	t.Helper()
	out := mustShell(ctx, t, n, clusterInit+options+" --yes 2>&1 && exit 1; true")
	t.Log(out)
	for _, m := range messages {
		if !strings.Contains(out, m) {
			t.Errorf("cluster init %s did not print %q", options, m)
		}
	}
}

// followTutorial runs the tutorial's commands on node 1, with further options for 'cluster init', and returns
// the output of the last.
func followTutorial(ctx context.Context, t *testing.T, c cluster, options string) (out string) {
	t.Helper()
	page, err := os.ReadFile(tutorialPage)
	noError(t, err)
	n := c.lab.Node(1)
	for _, step := range tutorialStep.FindAllStringSubmatch(string(page), -1) {
		if condition := step[2]; condition != "" {
			c.await(ctx, t, condition, func() (bool, string) {
				_, err := n.Run(ctx, "bash", "-c", condition)
				return err == nil, ""
			})
			continue
		}
		command := strings.Replace(step[1], "cluster init ", "cluster init "+options, 1)
		out, err = n.RunInput(ctx, "y\n", "bash", "-ec", "cd /root/release; "+command)
		t.Logf("$ %s\n%s", command, out)
		noError(t, err)
	}
	return out
}

// tlsFromPackages turns TLS on under a writer, on hosts that have only what the release files install.
func tlsFromPackages(ctx context.Context, t *testing.T, l *vm.Lab) {
	noError(t, l.AddPackages(ctx, "tcpdump"))
	prepareHosts(ctx, t, l)
	c, one, three := cluster{lab: l}, l.Node(1), l.Node(3)
	mustShell(ctx, t, one, clusterInit+"--nodes n1,n2,n3 --device /dev/vdb --yes")
	c.runCLI(ctx, t, "volume", "create", "vol", "40M", "--group", "replicated")
	c.startLoad(ctx, t, one, "vol")
	expectMarker(ctx, t, one, true)
	c.runCLI(ctx, t, "controller", "set-property", keyTLS, "yes")
	c.awaitTLS(ctx, t, "vol", true)
	expectMarker(ctx, t, one, false)

	c.runCLI(ctx, t, "controller", "rotate-ca")
	mustShell(ctx, t, one, "dpkg --install /root/release/holdfast-satellite_*.deb") // restarts both daemons
	mustShell(ctx, t, three, "sync")
	three.PowerOff()
	noError(t, three.PowerOn(ctx))
	c.awaitTLS(ctx, t, "vol", true)
	awaitHealthy(ctx, t, c)
	expectMarker(ctx, t, one, false)
	c.stopLoad(ctx, t, one)
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}
