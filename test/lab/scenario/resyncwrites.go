package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// resyncUnderClient lets a disk return first to a diskless Primary that is writing, and then to its sync source. The
// disks must be equal afterwards.
func resyncUnderClient(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpWithClient(ctx, t, l)
	client, returning := l.Node(1), l.Node(2)
	c.resyncUnderLoad(ctx, t, client, returning)
	const read = "dd if=/dev/vg/vol_00000 bs=1M count=40 iflag=direct status=none | sha256sum"
	if got, want := mustShell(ctx, t, returning, read), mustShell(ctx, t, l.Node(3), read); got != want {
		t.Errorf("the resynced disk has the checksum %s, want %s", got, want)
	}
}

// resyncByHand repeats resyncUnderClient with connections that have DRBD's defaults. The replica must be compared.
func resyncByHand(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpWithClient(ctx, t, l)
	c.allowSlowSnapshots(ctx, t)
	client, returning := l.Node(1), l.Node(2)
	noError(t, returning.KillDaemon(ctx, vm.BinarySatellite))
	mustShell(ctx, t, returning, `sed /resync-without-replication/d /var/lib/linstor.d/vol.res >/run/vol.res
drbdsetup down vol
drbdadm --config-file /run/vol.res up vol`)
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.resyncUnderLoad(ctx, t, client, returning)
	t.Log(mustShell(ctx, t, client, "dmesg | grep ' replication('"))
	c.awaitOutput(ctx, t, "n2 may have missed writes", "doctor", "vol")
	noError(t, returning.StartSatellite(ctx))
	c.awaitOutput(ctx, t, `"outcome"`, "-m", "scrub", "status", "vol")
	isEqual := backingSum(ctx, t, returning, "vol") == backingSum(ctx, t, l.Node(3), "vol")
	status := c.outputOf(ctx, "status")
	t.Logf("equal: %t\n%s", isEqual, status)
	if !isEqual && !strings.Contains(status, "the replicas have different data") {
		t.Error("the disks differ without an alert")
	}
}

// bringUpWithClient creates the resource "vol" with disks on n2 and n3, and makes it available on n1.
func bringUpWithClient(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "40M", "--definition-only")
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "make-available", "n1", "vol")
	return c
}

func (c cluster) resyncUnderLoad(ctx context.Context, t *testing.T, client, returning *vm.Node) {
	t.Helper()
	c.startLoad(ctx, t, client, "vol")
	for range 2 {
		for _, step := range [][2]string{{"disconnect", "n1"}, {"disconnect", "n3"}, {"connect", "n1"}} {
			setConnection(ctx, t, returning, step[0], step[1])
			c.awaitWrites(ctx, t, client)
		}
		setConnection(ctx, t, returning, "connect", "n3")
		c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	}
	c.stopLoad(ctx, t, client)
}

// setConnection connects or disconnects a peer. The automatic repair may have connected it already.
func setConnection(ctx context.Context, t *testing.T, n *vm.Node, verb, peer string) {
	t.Helper()
	id := `$(drbdsetup status vol --verbose | grep -oP '` + peer + ` node-id:\K\d+')`
	command := "drbdsetup " + verb + " vol " + id
	if verb == "connect" {
		command += " || true; timeout 60 drbdsetup wait-connect-connection vol " + id
	}
	mustShell(ctx, t, n, command)
}
