package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// powerCutDuringResync cuts the power of a node that is catching up. DRBD counts a block as resynced before it is
// durable, and a thin pool records new blocks only once a second.
func powerCutDuringResync(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, source, target := bringUpReplicated(ctx, t, l), l.Node(1), l.Node(2)
	disks := map[string][]string{"three": {"n1", "n2", "n3"}, "two": {"n1", "n2"}}
	for name, nodes := range disks {
		c.runCLI(ctx, t, "resource-definition", "create", name)
		c.runCLI(ctx, t, "volume-definition", "create", name, "96M")
		// The limit leaves time to cut the power.
		c.runCLI(ctx, t, "resource-definition", "drbd-options", name, "--c-max-rate", "8M")
		c.runCLI(ctx, t, append(append([]string{"resource", "create"}, nodes...), name, "--storage-pool", pool)...)
	}
	awaitHealth := func() {
		c.awaitDisks(ctx, t, "three", upToDate, upToDate, upToDate)
		c.awaitDisks(ctx, t, "two", upToDate, upToDate, diskless)
	}
	restart := func() {
		noError(t, target.PowerOn(ctx))
		noError(t, target.StartSatellite(ctx))
	}
	awaitHealth()
	target.PowerOff()
	for name := range disks {
		mustShell(ctx, t, source, "dd if=/dev/urandom bs=1M count=96 oflag=direct conv=fsync status=none of="+
			c.device(ctx, t, source, name))
	}
	restart()
	mustShell(ctx, t, target,
		`timeout 200 bash -c 'until drbdsetup status two 2>&1 | grep -q "done:[4-9][0-9]"; do sleep 0.1; done'`)
	target.PowerOff()
	restart()
	awaitHealth()
	for name := range disks {
		checksum := "dd bs=1M count=96 iflag=direct status=none if=/dev/vg/" + name + "_00000 | sha256sum"
		if got, want := mustShell(ctx, t, target, checksum), mustShell(ctx, t, source, checksum); got != want {
			t.Errorf("the resynced disk of %s has the checksum %s, want %s", name, got, want)
		}
	}
	c.await(ctx, t, "no alerts", func() (bool, string) {
		out, err := source.Run(ctx, vm.BinaryClient, "status", "--check")
		return err == nil, out
	})
}
