package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// keepLocked locks a file and writes through the locked descriptor: Linux fails such a write once the lock is lost.
const keepLocked = `
setsid bash -c 'exec 9>/mnt/locked; flock 9 && while [ -e /run/load ]; do
	echo x | dd conv=fsync status=none >&9 || { echo the lock is lost >>/run/load.log; touch /run/load-failed; exit; }; sleep 1
done' >/dev/null 2>&1 </dev/null &`

// gatewaySeveralNFS serves two NFS targets from one node and checks that they move and stop independently,
// and that a client keeps its file lock. Unusable service addresses must be rejected.
func gatewaySeveralNFS(ctx context.Context, t *testing.T, l *vm.Lab) {
	noError(t, l.AddPackages(ctx, "nfs-ganesha-vfs"))
	c := startTarget(ctx, t, l, targetAccess{
		protocol: "nfs",
		id:       "share",
		resource: "share",
		port:     2049,
		servers:  "ln -s /proc/mounts /etc/mtab",
		options:  []string{"--implementation", "ganesha"},
	})
	user := l.Node(3)
	mustShell(ctx, t, user, "ip address add 10.77.0.97/24 dev eth0; mount -t nfs4 "+serviceIP+
		":/srv/gateway-exports/share /mnt"+loadScript+keepLocked)
	for args, want := range map[string]string{
		"create bad 10.77.0.97/24 32M": "is in use",
		"create bad 192.0.2.9/24 32M":  "subnet of the nodes",
		"delete -f share":              "10.77.0.3",
	} {
		if out := mustShell(ctx, t, l.Node(1), "holdfast gateway nfs "+args+" 2>&1 || true"); !strings.Contains(out,
			want) {
			t.Fatalf("%s printed: %s", args, out)
		}
	}
	c.runCLI(ctx, t, "storage-pool", "delete", "n3", pool)
	c.runCLI(ctx, t, "gateway", "nfs", "create", "-r", twoReplicaGroup, "--resource-timeout", "180s", "other",
		"10.77.0.98/24", "32M")
	mustShell(ctx, t, user,
		"mkdir /other; mount -t nfs4 10.77.0.98:/srv/gateway-exports/other /other; echo kept >/other/file")
	for _, from := range []string{"n2", "n1"} {
		c.measureStall(ctx, t, user, "planned move", func() {
			t.Log(c.runCLI(ctx, t, "reactor", "--nodes", from, "evict", "linstor-gateway-nfs-share"))
		})
	}
	if pause := c.measureStall(ctx, t, user, "power off", l.Node(2).PowerOff); pause > failoverLimit {
		t.Errorf("the client's I/O stalled for %s, more than %s", pause, failoverLimit)
	}
	mustShell(ctx, t, user, "echo 3 >/proc/sys/vm/drop_caches; grep kept /other/file; umount /other")
	if got := mustShell(ctx, t, l.Node(1), "ss -Hltn sport 2049 | wc -l"); got != "2" {
		t.Errorf("n1 has %s NFS servers", got)
	}
	c.measureStall(ctx, t, user, "other target stopped", func() {
		mustShell(ctx, t, l.Node(1), "holdfast reactor disable --now linstor-gateway-nfs-other")
	})
	t.Log(mustShell(ctx, t, user, stopLoadScript+verifySums))
}
