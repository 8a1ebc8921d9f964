package scenario

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const (
	// shopUnit is a service that records on its volume where it has run.
	shopUnit = `
mkdir -p /etc/drbd-reactor.d /srv/shop; ln -sf /proc/mounts /etc/mtab
printf '%s\n' '[Service]' 'ExecStartPre=/bin/sh -c "hostname >>/srv/shop/hosts"' 'ExecStart=/bin/sleep infinity' \
	>/etc/systemd/system/shop.service
systemctl daemon-reload
`
	// startDocker starts Docker without networking, and creates an image that stands in for Debian's.
	startDocker = `
groupadd -r docker; mkdir -p /etc/docker; echo '{"bridge": "none", "iptables": false}' >/etc/docker/daemon.json
systemctl daemon-reload; systemctl start docker
tar -chf - /usr/bin/{touch,ls} $(ldd /usr/bin/ls | grep -o '/[^ ]*') | docker import - debian`
	startInitiator = `
echo InitiatorName=iqn.2026-01.com.example:client >/etc/iscsi/initiatorname.iscsi
modprobe -a iscsi_tcp sd_mod; systemctl start iscsid`
	writeRandomData = "dd if=/dev/urandom of=/dev/drbd1000 bs=1M count=4 oflag=direct status=none\n"
	sumData         = "dd if=/dev/drbd1000 bs=1M count=4 iflag=direct status=none | sha256sum"
)

// howToGuides follows the guides that need real hosts, on a cluster that was installed from the release files.
func howToGuides(ctx context.Context, t *testing.T, l *vm.Lab) {
	noError(t, l.AddPackages(ctx, "docker.io", "nfs-ganesha-vfs"))
	prepareHosts(ctx, t, l)
	t.Log(mustShell(ctx, t, l.Node(1), clusterInit+"--nodes n1,n2,n3 --device /dev/vdb --yes"))
	c := cluster{lab: l}
	t.Run("replicated-volumes", func(t *testing.T) {
		g := openGuide(t, "howto/replicated-volumes.md", " 1G", " 32M")
		g.run(ctx, l.Node(1), "create web")
		g.run(ctx, l.Node(1), "spawn-resources web")
		g.run(ctx, l.Node(2), "mkfs.ext4")
		mustShell(ctx, t, l.Node(2), "touch /mnt/hello; umount /mnt")
		mustShell(ctx, t, l.Node(3), "mount /dev/drbd/by-res/db/0 /mnt; test -e /mnt/hello; umount /mnt")
	})
	t.Run("services", func(t *testing.T) { followServicesGuide(ctx, t, c) })
	t.Run("containers", func(t *testing.T) { followDockerGuide(ctx, t, c) })
	t.Run("gateway", func(t *testing.T) {
		g := openGuide(t, "howto/gateway.md", "10.0.0.", "10.77.0.", " 100G", " 32M")
		c.runCLI(ctx, t, "gateway", "iscsi", "create", "iqn.2026-01.com.example:disk1", serviceIP+"/24", "32M",
			"--resource-group", "replicated")
		c.runCLI(ctx, t, "gateway", "nvme", "create", "example:nvme:disk2", "10.77.0.98/24", "32M",
			"--resource-group", "replicated", "--allowed-ips", "10.77.0.0/24")
		mustShell(ctx, t, l.Node(3), startInitiator)
		g.run(ctx, l.Node(3), "iscsiadm")
		mustShell(ctx, t, l.Node(3), iscsiDisk+"mkfs.ext4 -q $dev; iscsiadm -m node --logout")
		mustShell(ctx, t, l.Node(3), nvmeDisk+"mkfs.ext4 -q $dev; nvme disconnect -n example:nvme:disk2")
		g.run(ctx, l.Node(1), "ganesha")
		mustShell(ctx, t, l.Node(3),
			"mount -t nfs4 10.77.0.96:/srv/gateway-exports/home /mnt; touch /mnt/a; umount /mnt")
	})
}

func followServicesGuide(ctx context.Context, t *testing.T, c cluster) {
	g := openGuide(t, "howto/services.md", " 1G", " 32M", "10.0.0.99", "10.77.0.90", "alpha,bravo,delta", "n1,n2,n3")
	g.run(ctx, c.lab.Node(1), "create ha")
	shellOnAll(ctx, t, c.lab, shopUnit+"cat >/etc/drbd-reactor.d/shop.toml <<'END'\n"+g.file("toml")+"END")
	first := 0
	c.await(ctx, t, "the service's address", func() (bool, string) {
		_, err := c.lab.Node(1).Run(ctx, "ping", "-c1", "-W1", "10.77.0.90")
		first = c.primaryNode(ctx, t, "shop")
		return err == nil && first != 0, ""
	})
	g.run(ctx, c.lab.Node(1), "--nodes")
	g.run(ctx, c.lab.Node(first), "reactor evict")
	second := c.primaryNode(ctx, t, "shop")
	if second == 0 || second == first {
		t.Fatalf("the service ran on node %d, and now runs on node %d", first, second)
	}
	want := c.lab.Node(first).Name() + "\n" + c.lab.Node(second).Name()
	c.await(ctx, t, "both hosts in the service's file", func() (bool, string) {
		got := mustShell(ctx, t, c.lab.Node(second), "cat /srv/shop/hosts || true")
		if !strings.HasPrefix(want, got) {
			t.Fatalf("the service's file holds %q, want %q", got, want)
		}
		return got == want, got
	})
}

func followDockerGuide(ctx context.Context, t *testing.T, c cluster) {
	g := openGuide(t, "howto/containers.md", "10G", "32M", "alpha,bravo", "n1")
	token := lastLine(g.run(ctx, c.lab.Node(1), "docker-hosts"))
	first, second := c.lab.Node(2), c.lab.Node(3)
	for _, n := range []*vm.Node{first, second} {
		mustShell(ctx, t, n, "cat >/etc/linstor/docker-volume.conf <<END\n"+
			strings.Replace(g.file("ini"), "TOKEN", token, 1)+"END\n"+startDocker)
	}
	g.run(ctx, first, "docker volume create")
	mustShell(ctx, t, second, `systemctl start holdfast-docker
docker run --rm -v data:/data --volume-driver=linstor debian ls /data/hello
docker volume rm data`)
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndex(text, "\n")+1:]
}

// confirmation matches the option with which a user confirms a self-signed certificate.
var confirmation = regexp.MustCompile(`--fingerprint [0-9A-Fa-f:]+`)

// backupToAnotherCluster runs a cluster on each of two VMs, and follows the guide to ship a resource.
func backupToAnotherCluster(ctx context.Context, t *testing.T, l *vm.Lab) {
	source, target := l.Node(1), l.Node(2)
	shellOnAll(ctx, t, l, thinPool)
	noError(t, l.StartSatellites(ctx))
	noError(t, l.Each(ctx, func(ctx context.Context, n *vm.Node) error { return n.StartController(ctx) }))
	shellOnAll(ctx, t, l, `holdfast node create $HOSTNAME 10.77.0.${HOSTNAME#n}
holdfast storage-pool create lvmthin $HOSTNAME data vg/pool`)
	g := openGuide(t, "howto/backups.md", "dr.example.com", target.Addr(vm.NetA))
	g.run(ctx, source, "create-passphrase")
	want := mustShell(ctx, t, source, "holdfast resource-group spawn-resources DfltRscGrp db 16M --place-count 1 "+
		">/dev/null\n"+writeRandomData+sumData)
	token := lastLine(g.run(ctx, target, "from-primary"))
	// Without a terminal, the command cannot prompt for the token.
	warning := mustShell(ctx, t, source,
		"exec 2>&1\n"+strings.Replace(g.script("remote create linstor"), "--token", "--token "+token, 1))
	mustShell(ctx, t, source,
		strings.Replace(g.script("FINGERPRINT"), "--fingerprint FINGERPRINT", confirmation.FindString(warning), 1))
	g.run(ctx, source, "ship dr")
	cluster{lab: l}.await(ctx, t, "the data in the other cluster", func() (bool, string) {
		got := mustShell(ctx, t, target, sumData+" || true")
		return strings.HasPrefix(got, want), got
	})
	mustShell(ctx, t, source, `holdfast schedule create nightly "0 2 * * *"`)
	g.run(ctx, source, "enable dr")
}
