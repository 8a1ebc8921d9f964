package scenario

import (
	"context"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// secondThinPool creates the thin pool vg2/pool on a node's second disk.
const secondThinPool = `
vgcreate -qq vg2 /dev/disk/by-id/virtio-$(hostname)-data2
lvcreate -qq --type thin-pool -L 1G -n pool vg2`

// pullFirstDisk unplugs the disk of the volume group "vg".
const pullFirstDisk = `
device=$(realpath /sys/block/$(basename $(realpath /dev/disk/by-id/virtio-$(hostname)-data1))/device)
basename $device >$device/driver/unbind`

// drainAndRebalance fills a fourth node, and drains the Primary's pool into another pool of that node.
func drainAndRebalance(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "storage-pool", "delete", "n4", pool)
	sums := map[string]string{"idle": c.spawnFilled(ctx, t, threeReplicaGroup, "idle")}
	c.startVerifiedWrites(ctx, t)
	snapshotSum := mustShell(ctx, t, l.Node(1), "tail -c 16M /run/model | sha256sum")
	c.runCLI(ctx, t, "snapshot", "create", "vol", "s1")

	c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", "n4", pool, "vg/pool")
	c.runCLI(ctx, t, "controller", "set-property", "Holdfast/Rebalance/ThresholdPercent", "3")
	c.runCLI(ctx, t, "controller", "set-property", "Holdfast/Move/MaxRate", "20000")
	c.awaitOutput(ctx, t, "move 'idle'", "--dry-run", "rebalance") // once the nodes have reported the usage
	c.runOperation(ctx, t, "rebalance")
	if got := c.volumes(ctx, t, l.Node(4)); len(got) == 0 {
		t.Error("the new node is still empty")
	}

	mustShell(ctx, t, l.Node(1), secondThinPool)
	c.runCLI(ctx, t, "storage-pool", "create", "lvmthin", "n1", "second", "vg2/pool")
	c.runOperation(ctx, t, "storage-pool", "drain", "n1", pool, "--to-pool", "second")
	if got := c.volumes(ctx, t, l.Node(1)); len(got) > 0 {
		t.Errorf("the drained pool still has %v", got)
	}
	sums["vol"] = c.stopVerifiedWrites(ctx, t)
	c.checkBackingDevices(ctx, t, sums, 6)
	if got := mustShell(ctx, t, l.Node(1), `lvchange -qq -ay -K vg2/vol_00000_s1
dd if=/dev/vg2/vol_00000_s1 bs=1M skip=24 count=16 status=none | sha256sum`); got != snapshotSum {
		t.Errorf("the moved snapshot has the checksum %s, want %s", got, snapshotSum)
	}
}

// diskReplaced unplugs the Primary's disk, and rebuilds its replicas on another disk.
func diskReplaced(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	sums := map[string]string{"idle": c.spawnFilled(ctx, t, threeReplicaGroup, "idle")}
	c.startVerifiedWrites(ctx, t)
	mustShell(ctx, t, l.Node(1), pullFirstDisk)
	c.awaitOutput(ctx, t, "Volume group 'vg' not found", "status")
	t.Log(c.outputOf(ctx, "status"))
	mustShell(ctx, t, l.Node(1), secondThinPool)
	c.runOperation(ctx, t, "storage-pool", "rebuild", "n1", pool, "--backing", "vg2/pool")
	c.awaitOutput(ctx, t, "2/2 healthy", "status")
	sums["vol"] = c.stopVerifiedWrites(ctx, t)
	c.checkBackingDevices(ctx, t, sums, 6)
}

// spawnFilled creates a resource with 16 MiB of random data, and returns the checksum of the data.
func (c cluster) spawnFilled(ctx context.Context, t *testing.T, group, name string) string {
	t.Helper()
	c.runCLI(ctx, t, "resource-group", "spawn-resources", group, name, "16M")
	c.runCLI(ctx, t, "resource-definition", "wait-sync", name)
	one := c.lab.Node(1)
	return mustShell(ctx, t, one, "head -c 16M /dev/urandom >/run/fill; dd if=/run/fill bs=1M oflag=direct "+
		"status=none of="+c.device(ctx, t, one, name)+"; sha256sum </run/fill; rm /run/fill")
}

// startVerifiedWrites creates the resource "vol", and starts the scrubWriter on n1. The writer pauses between its
// rounds, which leaves emulated VMs time for the resyncs.
func (c cluster) startVerifiedWrites(ctx context.Context, t *testing.T) {
	t.Helper()
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	one := c.lab.Node(1)
	mustShell(ctx, t, one, "dev="+c.device(ctx, t, one, "vol")+strings.Replace(scrubWriter, "done", "sleep 3; done", 1))
}

// stopVerifiedWrites fails if the writer has failed, and returns the checksum of the first 16 MiB of its model.
func (c cluster) stopVerifiedWrites(ctx context.Context, t *testing.T) string {
	t.Helper()
	one := c.lab.Node(1)
	t.Log("rounds of the writer:", mustShell(ctx, t, one, stopScrubWriter))
	mustShell(ctx, t, one, "cmp -n 40M /run/model "+c.device(ctx, t, one, "vol"))
	return deviceChecksum(ctx, t, one, "/run/model")
}

// runOperation runs a command that starts an operation, and fails if a phase of the operation takes too long.
func (c cluster) runOperation(ctx context.Context, t *testing.T, args ...string) {
	t.Helper()
	t.Log(c.runCLI(ctx, t, args...))
	c.awaitProgress(ctx, t, "the end of the operation", func() (bool, string) {
		var all []v1.Operation
		noError(t, decodeList(c.runCLI(ctx, t, "-m", "operation", "list"), &all))
		phases := ""
		for _, op := range all {
			if phases += op.Phase; op.Problem != nil {
				t.Fatalf("the %s has failed: %+v", op.Kind, op.Problem)
			}
		}
		return phases == "", phases
	})
}

// checkBackingDevices compares the first 16 MiB of all logical volumes of the resources with their checksums.
func (c cluster) checkBackingDevices(ctx context.Context, t *testing.T, sums map[string]string, wantDevices int) {
	t.Helper()
	devices := 0
	for _, n := range c.lab.Nodes() {
		for device := range strings.FieldsSeq(mustShell(ctx, t, n, "lvs --noheadings -o lv_path 2>/dev/null")) {
			want, ok := sums[strings.TrimSuffix(device[strings.LastIndex(device, "/")+1:], "_00000")]
			if !ok {
				continue
			}
			devices++
			if mustShell(ctx, t, n, "dd bs=1M count=16 iflag=direct status=none if="+device+" | sha256sum") != want {
				t.Errorf("%s on %s has the wrong data", device, n.Name())
			}
		}
	}
	if devices != wantDevices {
		t.Errorf("found %d logical volumes, want %d", devices, wantDevices)
	}
}
