package scenario

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// bringUpWithSystemd runs Holdfast under systemd, with the unit files from its packages.
func bringUpWithSystemd(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	for _, unit := range []string{"holdfast-controller", "holdfast-satellite", "linstor-controller",
		"linstor-satellite"} {
		text, err := os.ReadFile("../../packaging/systemd/" + unit + ".service")
		noError(t, err)
		noError(t, l.Each(ctx, func(ctx context.Context, n *vm.Node) error {
			return n.Put(ctx, "/lib/systemd/system/"+unit+".service", 0o644, bytes.NewReader(text))
		}))
	}
	noError(t, l.BootSystemd(ctx))
	t.Cleanup(func() {
		for _, n := range l.Nodes() {
			if t.Failed() {
				out, _ := n.Shell(context.WithoutCancel(ctx),
					"journalctl -n 80 _TRANSPORT=stdout _TRANSPORT=journal _TRANSPORT=syslog")
				t.Logf("journal of %s:\n%s", n.Name(), out)
			}
		}
	})
	shellOnAll(ctx, t, l, thinPool+`
ln -s /usr/local/bin/holdfast-* /usr/sbin
mkdir -p /etc/linstor /etc/drbd-reactor.d /var/lib/linstor
printf '[files]\nallowExtFiles = ["/etc/drbd-reactor.d"]\n' >/etc/linstor/linstor_satellite.toml
printf '[global]\ncontrollers=n1,n2,n3\n' >/etc/linstor/linstor-client.conf
systemctl enable --now linstor-satellite
[[ $HOSTNAME != n1 ]] || systemctl start linstor-controller`)
	c := cluster{lab: l}
	c.register(ctx, t)
	return c
}

// controllerOnDRBD follows section 3.1 of the LINSTOR User's Guide, which puts the controller's database on a
// replicated volume. The controller must restart automatically after a power failure of its node, and after a
// power failure of all nodes.
func controllerOnDRBD(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpWithSystemd(ctx, t, l)
	shellOnAll(ctx, t, l, `printf '[Mount]\nWhat=/dev/drbd/by-res/linstor_db/0\nWhere=/var/lib/linstor\n' >/run/unit`)
	mustShell(ctx, t, l.Node(1), `
holdfast resource-group create --storage-pool `+pool+` --place-count 3 --diskless-on-remaining true db-group
holdfast resource-group drbd-options --auto-promote=no --quorum=majority --on-suspended-primary-outdated=force-secondary \
	--on-no-quorum=io-error --on-no-data-accessible=io-error --rr-conflict=retry-connect db-group
holdfast volume-group create db-group
holdfast resource-group spawn-resources db-group linstor_db 64M
systemctl disable --now linstor-controller
cp /run/unit /etc/systemd/system/var-lib-linstor.mount; systemctl daemon-reload
mv /var/lib/linstor{,.orig}; mkdir /var/lib/linstor; chattr +i /var/lib/linstor
drbdadm primary linstor_db
mkfs.ext4 -q /dev/drbd/by-res/linstor_db/0
systemctl start var-lib-linstor.mount
cp -r /var/lib/linstor.orig/* /var/lib/linstor
systemctl start linstor-controller
holdfast controller set-property Aux/written before-the-failure`)
	shellOnAll(ctx, t, l, `
[[ $HOSTNAME == n1 ]] || { cp /run/unit /etc/systemd/system/var-lib-linstor.mount; systemctl daemon-reload; chattr +i /var/lib/linstor; }
printf '[[promoter]]\nid = "linstor_db"\n[promoter.resources.linstor_db]\nstart = ["var-lib-linstor.mount", "linstor-controller.service"]\n' >/etc/drbd-reactor.d/linstor_db.toml
sync`)
	l.Node(1).PowerOff()
	c.awaitController(ctx, t, "its node lost power", 2, 3)
	l.PowerOffAll()
	noError(t, l.PowerOnAll(ctx))
	c.awaitController(ctx, t, "all nodes were rebooted", 1, 2, 3)
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "linstor_db", upToDate, upToDate, upToDate)
	t.Log(c.runCLI(ctx, t, "reactor", "--nodes", "n1,n2,n3", "status"))
	if archive := os.Getenv(upstreamVariable); archive != "" {
		noError(t, l.Unpack(ctx, archive))
		shellOnAll(ctx, t, l, startReactor)
		c.awaitReactor(ctx, t, "linstor_db")
		c.awaitController(ctx, t, "drbd-reactor took over", 1, 2, 3)
	}
	c.evict(ctx, t, "linstor_db")
	c.awaitController(ctx, t, "it was evicted", 1, 2, 3)
}

// awaitController waits until a controller on one of the given nodes serves the cluster's database.
func (c cluster) awaitController(ctx context.Context, t *testing.T, after string, nodes ...int) {
	t.Helper()
	start := time.Now()
	c.await(ctx, t, "the controller after "+after, func() (bool, string) {
		return slices.ContainsFunc(nodes, func(n int) bool {
			out, _ := c.lab.Node(n).
				Shell(ctx, ": >/dev/tcp/127.0.0.1/3370; holdfast --controllers localhost controller list-properties")
			return strings.Contains(out, "before-the-failure")
		}), "no response"
	})
	t.Logf("the controller responded %s after %s", time.Since(start).Round(time.Second), after)
}
