package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// resyncUnderClient lets a disk return first to a diskless Primary that is writing, and then to its sync source. The
// disks must be equal afterwards.
func resyncUnderClient(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "40M", "--definition-only")
	c.runCLI(ctx, t, "resource", "create", "n2", "n3", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "make-available", "n1", "vol")
	client, returning := l.Node(1), l.Node(2)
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
	const read = "dd if=/dev/vg/vol_00000 bs=1M count=40 iflag=direct status=none | sha256sum"
	if got, want := mustShell(ctx, t, returning, read), mustShell(ctx, t, l.Node(3), read); got != want {
		t.Errorf("the resynced disk has the checksum %s, want %s", got, want)
	}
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
