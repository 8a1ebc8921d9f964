package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// replaceRAIDDisk follows the correction in the pool's error.
const replaceRAIDDisk = `vgextend $vg $new
for lv in $(lvs -a --noheadings -o lv_name -S 'segtype=~raid' $vg | tr -d '[]'); do
	lvconvert --yes --repair $vg/$lv
done
if lvs -a $vg | grep pmspare; then lvremove --yes $vg/lvol0_pmspare; fi
vgreduce --removemissing $vg`

// raidPools creates a thin and a thick pool with RAID1. Each loses a disk, must keep its data across a reboot, and is
// then repaired.
func raidPools(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpWithoutPools(ctx, t, l)
	for i, kind := range []string{"lvmthin", "lvm"} {
		n := l.Node(2 + i)
		create := []string{"physical-storage", "create-device-pool", kind, n.Name(), n.Disk(1), n.Disk(2),
			"--pool-name", map[string]string{"lvmthin": "vg/pool", "lvm": "vg"}[kind], "--storage-pool", pool}
		c.expectRefusedPool(ctx, t, n, "at least 3", append(create, "--raid-level", "RAID5"))
		c.runCLI(ctx, t, append(create, "--raid-level", "RAID1")...)
		c.defineResource(ctx, t, kind, "64M", "storage")
		c.placeReplica(ctx, t, kind, n)
		c.survivesLostDisk(ctx, t, n, kind)
	}
}

func bringUpWithoutPools(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := cluster{lab: l}
	c.startDaemons(ctx, t)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
	}
	c.awaitOnline(ctx, t)
	return c
}

func (c cluster) survivesLostDisk(ctx context.Context, t *testing.T, n *vm.Node, resource string) {
	t.Helper()
	dev := c.awaitDevice(ctx, t, n, resource)
	awaitRAIDSync(ctx, t, c, n)
	overwrite(ctx, t, n, dev)
	mustShell(ctx, t, n, "sync"+pullFirstDisk)
	want := overwrite(ctx, t, n, dev)
	c.awaitOutput(ctx, t, "lvconvert --yes --repair", "storage-pool", "list", "-n", n.Name())
	t.Log(c.outputOf(ctx, "status"))
	// The disk returns with the reboot, and is then wiped as a stand-in for a new one.
	n.PowerOff()
	noError(t, n.PowerOn(ctx))
	mustShell(ctx, t, n, "vgchange -qq -an vg; wipefs -qa "+n.Disk(1)+"; pvscan -qq --cache; udevadm settle")
	noError(t, n.StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	checkSum(t, "without a disk", deviceChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, resource)), want)
	mustShell(ctx, t, n, "vg=vg new="+n.Disk(1)+"\n"+replaceRAIDDisk)
	awaitRAIDSync(ctx, t, c, n)
	c.await(ctx, t, "a healthy pool", func() (bool, string) {
		out := c.outputOf(ctx, "storage-pool", "list", "-n", n.Name())
		return !strings.Contains(out, "RAID"), out
	})
	c.runCLI(ctx, t, "volume-definition", "set-size", resource, "0", "96M")
	mustShell(ctx, t, n, strings.Replace(pullFirstDisk, "data1", "data2", 1)+"\necho 3 >/proc/sys/vm/drop_caches")
	checkSum(t, "from the new disk", deviceChecksum(ctx, t, n, dev), want)
}

func awaitRAIDSync(ctx context.Context, t *testing.T, c cluster, n *vm.Node) {
	t.Helper()
	c.awaitProgress(ctx, t, "the synchronization of the RAID", func() (bool, string) {
		out := mustShell(ctx, t, n, "lvs -a --noheadings -o sync_percent -S 'segtype=~raid' | tr -d ' ' | sort -u")
		return out == "100.00", out
	})
}

// stripedRAID creates each level on RAM disks, with a volume as large as the reported free space. The initial
// synchronization is throttled, because it would fill the memory.
func stripedRAID(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n := bringUpWithoutPools(ctx, t, l), l.Node(1)
	mustShell(ctx, t, n, "modprobe null_blk nr_devices=5 gb=1 memory_backed=1; udevadm settle\n"+
		`echo 'devices { types = ["nullb", 1] }' >/etc/lvm/lvmlocal.conf`+"\n"+
		"modprobe dm-raid; sysctl -q dev.raid.speed_limit_max=100 dev.raid.speed_limit_min=100")
	for _, r := range []struct {
		kind, level string
		disks       int
	}{{"lvmthin", "raid5", 3}, {"lvmthin", "raid6", 5}, {"lvm", "raid10", 4}, {"lvm", "raid5", 4}} {
		args := []string{"physical-storage", "create-device-pool", r.kind, n.Name()}
		for i := range r.disks {
			args = append(args, fmt.Sprint("/dev/nullb", i))
		}
		name := r.level + r.kind
		c.runCLI(ctx, t, append(args, "--raid-level", r.level, "--pool-name", name, "--storage-pool", name)...)
		c.runCLI(ctx, t, "storage-pool", "set-property", n.Name(), name, "StorDriver/WipeNewVolumes", "false")
		freeKiB := mustShell(ctx, t, n,
			"holdfast -m storage-pool list -n n1 -s "+name+" | jq '..|.free_capacity?|numbers'")
		c.defineResource(ctx, t, name, freeKiB+"K", "storage")
		c.runCLI(ctx, t, "resource", "create", n.Name(), name, "--storage-pool", name)
		dev := c.awaitDevice(ctx, t, n, name)
		want := overwrite(ctx, t, n, dev)
		checkSum(t, name, deviceChecksum(ctx, t, n, dev), want)
		t.Logf("%s has %s KiB:\n%s", name, freeKiB,
			mustShell(ctx, t, n, "lvs -a -o lv_name,segtype,lv_size -S 'segtype=~raid' | grep "+r.level))
		c.runCLI(ctx, t, "resource-definition", "delete", name)
		c.emptyTrash(ctx, t)
		c.runCLI(ctx, t, "storage-pool", "delete", n.Name(), name)
		mustShell(ctx, t, n, "vgremove -qqfy $(vgs --noheadings -o vg_name); wipefs -qa /dev/nullb?; udevadm settle")
	}
}
