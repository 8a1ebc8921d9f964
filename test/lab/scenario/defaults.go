package scenario

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
	"github.com/holdfast-storage/holdfast/test/speed"
)

// number runs a script that prints one number.
func number(ctx context.Context, t *testing.T, n *vm.Node, script string) float64 {
	t.Helper()
	value, err := strconv.ParseFloat(strings.TrimSpace(mustShell(ctx, t, n, script)), 64)
	noError(t, err)
	return value
}

// stallAfterPowerLoss measures how long writes stop when a Secondary loses power.
func stallAfterPowerLoss(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := threeReplicasAlone(ctx, t, l)
	c.startLoad(ctx, t, l.Node(1), "vol")
	mustShell(ctx, t, l.Node(1), "touch /run/load-reset")
	c.awaitWrites(ctx, t, l.Node(1))
	l.Node(3).PowerOff()
	c.awaitWrites(ctx, t, l.Node(1))
	c.stopLoad(ctx, t, l.Node(1))
	speed.AtMost(t, "stall in seconds", number(ctx, t, l.Node(1), "cut -d' ' -f2 /run/load-count")/1000, 5)

	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.verifyLoad(ctx, t, l.Node(3), "vol")
}

// thinReplicaAdded adds a replica to a volume that consists of holes and scattered blocks. It does the same with the
// resync options of DRBD, for comparison.
func thinReplicaAdded(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	for _, name := range []string{"stock", "vol"} {
		c.runCLI(ctx, t, "resource-definition", "create", name)
		c.runCLI(ctx, t, "volume-definition", "create", name, "512M")
		if name == "stock" {
			c.runCLI(ctx, t, "resource-definition", "drbd-options", name, "--c-max-rate", "100M",
				"--c-min-rate", "250K", "--resync-rate", "250K", "--c-fill-target", "50K", "--max-buffers", "2048")
		}
		c.runCLI(ctx, t, "resource", "create", "n1", name, "--storage-pool", pool)
		mustShell(ctx, t, l.Node(1), `for i in $(seq 40); do
	dd if=/dev/urandom bs=4k count=1 seek=255 status=none
done >`+c.device(ctx, t, l.Node(1), name))
		start := time.Now()
		c.runCLI(ctx, t, "resource", "create", "n2", name, "--storage-pool", pool)
		c.awaitDisks(ctx, t, name, upToDate, upToDate)
		t.Logf("%s: the new replica took %s; %s", name, time.Since(start).Round(time.Second),
			mustShell(ctx, t, l.Node(2), "dmesg | grep -o 'Resync done.*' | tail -1"))
	}
	const allocatedSectors = "dmsetup status vg-vol_00000 | cut -d' ' -f4"
	source, target := number(ctx, t, l.Node(1), allocatedSectors), number(ctx, t, l.Node(2), allocatedSectors)
	t.Logf("allocated sectors: source %.0f, new replica %.0f", source, target)
	if target > 1.1*source {
		t.Error("the new replica is larger than its source")
	}
}

const stockResource = `
resource stock {
	volume 0 { device minor 900; disk /dev/vg/stock; meta-disk internal; }
	on n1 { node-id 0; address 10.77.0.1:7789; }
	on n2 { node-id 1; address 10.77.0.2:7789; }
	net { verify-alg crc32c; }
	connection-mesh { hosts n1 n2; }
}
`

// fioAgainstStock compares a default volume with hand-made DRBD in the same pool. They take turns at going first, so
// that other load on the host affects both.
func fioAgainstStock(ctx context.Context, t *testing.T, l *vm.Lab) {
	const runs = 11 // single ratios vary by 20 %
	noError(t, l.AddPackages(ctx, "fio"))
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "64M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	shellOnAll(ctx, t, l, `lvcreate -qq -V 68M --thinpool pool -n stock vg
cat >/etc/drbd.d/stock.res <<'END'`+stockResource+`END
drbdadm create-md --force --max-peers=7 stock
drbdadm up stock`)
	n := l.Node(1)
	mustShell(ctx, t, n, "drbdsetup wait-connect-resource stock --wfc-timeout=60\n"+
		"drbdadm new-current-uuid --clear-bitmap stock/0")
	jobs, err := os.ReadFile("../../packaging/examples/volume.fio")
	noError(t, err)
	noError(t, n.Put(ctx, "/run/volume.fio", 0o644, bytes.NewReader(jobs)))
	writeIOPS := func(device, job string) float64 {
		return number(ctx, t, n, fmt.Sprintf("DEVICE=%s SECONDS_PER_JOB=3 fio --output-format=json --section=%s "+
			"/run/volume.fio | jq '.jobs[0].write.iops'", device, job))
	}
	device := c.device(ctx, t, n, "vol")
	writeIOPS(device, "fill")
	writeIOPS("/dev/drbd900", "fill")
	for _, job := range []string{"randwrite-4k", "write-64k"} {
		var ratios []float64
		order, iops := []string{device, "/dev/drbd900"}, map[string]float64{}
		for range runs {
			slices.Reverse(order)
			for _, d := range order {
				iops[d] = writeIOPS(d, job)
			}
			ratios = append(ratios, iops[device]/iops["/dev/drbd900"])
		}
		slices.Sort(ratios)
		t.Logf("%s: IOPS relative to stock DRBD: %.2f", job, ratios)
		speed.AtLeast(t, job+" relative to stock DRBD", ratios[runs/2], 1)
	}
}
