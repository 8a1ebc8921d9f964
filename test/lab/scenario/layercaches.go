package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// caches tests volumes on dm-writecache and dm-cache. They must keep their data across a satellite restart
// and a power failure, flush their caches when deactivated, and leave nothing behind when deleted.
func caches(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpLayers(ctx, t, l)
	for key, value := range map[string]string{
		"Writecache/PoolName": fastPool, "Writecache/Size": "32768", "Writecache/Options/HighWatermark": "90",
		"Cache/CachePool": fastPool, "Cache/Cachesize": "32768", "Cache/OpMode": "writeback", "Cache/Blocksize": "128",
	} {
		c.runCLI(ctx, t, "controller", "set-property", key, value)
	}
	n := l.Node(2)
	stacks := map[string]string{"wc": "writecache,storage", "ca": "cache,storage", "rep": "drbd,writecache,storage"}
	targets := map[string]string{"wc": "writecache", "ca": "cache", "rep": "writecache"}
	sums := map[string]string{}
	for name, layers := range stacks {
		c.defineResource(ctx, t, name, "64M", layers)
		c.placeReplica(ctx, t, name, n)
		if name == "rep" {
			c.placeReplica(ctx, t, name, l.Node(1))
			c.await(ctx, t, "both replicas of rep", func() (bool, string) {
				out, _ := n.Shell(ctx, "drbdsetup status rep --verbose")
				return strings.Count(out, "UpToDate") >= 2, out
			})
		}
		sums[name] = createTestFile(ctx, t, n, c.awaitDevice(ctx, t, n, name), "/run/"+name, 8)
		table := mustShell(ctx, t, n, "dmsetup table linstor_"+targets[name]+"_"+name+"_00000")
		if !strings.Contains(table, " "+targets[name]+" ") {
			t.Errorf("the table of %s is %s", name, table)
		}
		t.Logf("%s: %s; %s",
			name, table, mustShell(ctx, t, n, "dmsetup status linstor_"+targets[name]+"_"+name+"_00000"))
	}
	c.restartSatellite(ctx, t, n)
	for name := range stacks {
		checkSum(t, name+": after a satellite restart", mustShell(ctx, t, n, "sha256sum </run/"+name+"/data"),
			sums[name])
	}
	c.reboot(ctx, t)
	for name := range stacks {
		checkSum(t, name+": after the power cut", mountAndChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, name)),
			sums[name])
	}
	c.checkFlushed(ctx, t, n, sums)
	for name := range stacks {
		c.runCLI(ctx, t, "resource-definition", "delete", name)
	}
	c.awaitVolumes(ctx, t, nil)
	c.checkNoDevices(ctx, t, "wc_00000", "ca_00000", "rep_00000")
}

// checkFlushed deactivates the cached volumes and checks that the backing devices contain all data.
func (c cluster) checkFlushed(ctx context.Context, t *testing.T, n *vm.Node, sums map[string]string) {
	t.Helper()
	for _, name := range []string{"wc", "ca"} {
		c.runCLI(ctx, t, "resource", "deactivate", n.Name(), name)
		c.await(ctx, t, name+" without its cache", func() (bool, string) {
			out, _ := n.Shell(ctx, "dmsetup ls")
			return !strings.Contains(out, "cache_"+name+"_00000"), out
		})
		got := mustShell(ctx, t, n, "lvchange -qq -K -ay vg/"+name+"_00000; udevadm settle; dmsetup ls >/dev/null")
		checkSum(t, name+": on the backing device",
			mountAndChecksum(ctx, t, n, "/dev/vg/"+name+"_00000", "-o", "ro,noload"),
			sums[name])
		if got != "" {
			t.Logf("%s: %s", name, got)
		}
		c.runCLI(ctx, t, "resource", "activate", n.Name(), name)
		checkSum(t, name+": after reactivation", mountAndChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, name)),
			sums[name])
	}
}

// cacheSnapshots takes snapshots of data that is only in a cache, and reads it from a restore and after a rollback.
func cacheSnapshots(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n := bringUpLayers(ctx, t, l), l.Node(2)
	c.allowSlowSnapshots(ctx, t)
	for key, value := range map[string]string{
		"Writecache/PoolName": fastPool, "Writecache/Size": "65536", "Cache/CachePool": fastPool,
	} {
		c.runCLI(ctx, t, "controller", "set-property", key, value)
	}
	for name, layers := range map[string]string{"wc": "drbd,writecache,storage", "ca": "cache,storage"} {
		c.defineResource(ctx, t, name, "64M", layers)
		c.placeReplica(ctx, t, name, n)
		want := overwrite(ctx, t, n, c.awaitDevice(ctx, t, n, name))
		if name == "wc" && deviceChecksum(ctx, t, n, "/dev/vg/wc_00000") == want {
			t.Fatal("the data has been written back before the snapshot")
		}
		c.runCLI(ctx, t, "snapshot", "create", name, "s1")
		newer := overwrite(ctx, t, n, c.awaitDevice(ctx, t, n, name))
		c.runCLI(ctx, t, "resource-definition", "clone", name, name+"-clone")
		checkSum(t, name+": the clone", deviceChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, name+"-clone")), newer)
		c.rollBack(ctx, t, name, "s1")
		checkSum(t, name+": after the rollback", deviceChecksum(ctx, t, n, c.awaitDevice(ctx, t, n, name)), want)
		mustShell(ctx, t, n, "dmsetup ls | grep cache_"+name+"_00000")
	}
}
