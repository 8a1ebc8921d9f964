package scenario

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// upstreamVariable is the environment variable with the path of a tar file that contains linstor-gateway,
// drbd-reactor and their units at their installed paths. drbd-reactor 1.4 and later needs newer drbd-utils
// than the VMs have, so include those as well.
const upstreamVariable = "HOLDFAST_LAB_UPSTREAM"

const startReactor = "systemctl daemon-reload; systemctl start drbd-reactor drbd-reactor-reload.path"

// metricNames prints the time series that a node serves on drbd-reactor's port, without their values.
const metricNames = `
for i in $(seq 150); do (: >/dev/tcp/127.0.0.1/9942) 2>/dev/null && break; sleep 0.2; done
exec 3<>/dev/tcp/127.0.0.1/9942; env printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3; grep -a ^drbd <&3 | grep -v ^drbd_version | cut -d' ' -f1 | sort`

// linstorGatewayInterop creates a target with LINSTOR Gateway and serves it with drbd-reactor. While a client
// writes, Holdfast takes over from both, and the target is then reverted to them.
func linstorGatewayInterop(ctx context.Context, t *testing.T, l *vm.Lab) {
	archive := os.Getenv(upstreamVariable)
	if archive == "" {
		t.Skip("not run: needs linstor-gateway and drbd-reactor; set the path of a tar file that contains them in " +
			upstreamVariable)
	}
	noError(t, l.Unpack(ctx, archive))
	mustShell(ctx, t, l.Node(1), `mkdir -p /etc/linstor; printf '[access]\nmode = "open"\n' >/etc/linstor/linstor.toml`)
	c, a, first, initiator := bringUpWithSystemd(ctx, t, l), nvmeAccess(), l.Node(1), l.Node(3)
	shellOnAll(ctx, t, l, `modprobe nvmet-tcp; printf '[[prometheus]]\nenums = true\n' >/run/metrics.toml; `+
		// The portblock agent of this Debian cannot read the numeric protocols that its iptables prints.
		`sed -i 's/^\(.*echo "^DROP${w}\)${1}/\1[0-9a-z]*/' /usr/lib/ocf/resource.d/heartbeat/portblock`)
	c.runCLI(ctx, t, "resource-group", "create", twoReplicaGroup, "--place-count", "2", "--storage-pool", pool)
	c.runCLI(ctx, t, "storage-pool", "delete", "n3", pool)
	shellOnAll(ctx, t, l, startReactor)
	_, err := first.Daemon(ctx, "linstor-gateway", nil, "/usr/sbin/linstor-gateway", "server")
	noError(t, err)
	t.Log(mustShell(ctx, t, first,
		"for i in $(seq 100); do (: >/dev/tcp/127.0.0.1/8337) 2>/dev/null && break; sleep 0.3; done\n"+
			"linstor-gateway nvme create -r "+twoReplicaGroup+" --resource-timeout 120s "+a.id+" "+serviceIP+"/24 64M"))
	mustShell(ctx, t, first, "cp /run/metrics.toml /etc/drbd-reactor.d")
	reactorMetrics := mustShell(ctx, t, first, metricNames)
	mustShell(ctx, t, initiator, awaitPort(serviceIP, a.port)+a.attach+loadScript)
	before := mustShell(ctx, t, initiator, a.identity)
	// The LINSTOR Gateway client works against Holdfast's API.
	t.Log(mustShell(ctx, t, first, "linstor-gateway -c http://localhost:3370 nvme list | grep "+a.id))
	c.measureStall(ctx, t, initiator, "drbd-reactor stopped", func() {
		shellOnAll(ctx, t, l, "systemctl stop drbd-reactor-reload.path drbd-reactor")
	})
	if satelliteMetrics := mustShell(ctx, t, first, metricNames); satelliteMetrics != reactorMetrics {
		t.Errorf("drbd-reactor serves the metrics\n%s\nand the satellite\n%s", reactorMetrics, satelliteMetrics)
	}
	mustShell(ctx, t, first, "rm /etc/drbd-reactor.d/metrics.toml")
	c.measureStall(ctx, t, initiator, "target taken over", func() {
		c.runCLI(ctx, t, "gateway", "nvme", "upgrade", a.id)
	})
	c.measureStall(ctx, t, initiator, "target reverted", func() {
		c.runCLI(ctx, t, "gateway", "nvme", "revert", a.id)
		shellOnAll(ctx, t, l, startReactor)
		c.awaitReactor(ctx, t, a.resource)
	})
	if after := mustShell(ctx, t, initiator, a.identity); after != before {
		t.Errorf("the identity of the volume changed from\n%s\nto\n%s", before, after)
	}
	t.Log(mustShell(ctx, t, initiator, stopLoadScript+verifySums+a.detach))
	t.Log(mustShell(ctx, t, first,
		"linstor-gateway nvme list | grep Started; linstor-gateway nvme delete -f --resource-timeout 120s "+a.id))
	c.awaitVolumes(ctx, t, nil)
}

// awaitReactor waits until drbd-reactor runs the services of a resource.
func (c cluster) awaitReactor(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	c.await(ctx, t, "drbd-reactor's target", func() (bool, string) {
		states := c.onEach(ctx, t, "systemctl is-active drbd-services@"+resource+".target || true")
		return slices.Contains(states, "active"), fmt.Sprint(states)
	})
}
