package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// zfsSetup is a node and a pool on which one kind of ZFS volume is tested.
type zfsSetup struct {
	node *vm.Node
	// zpool is the name of the ZFS pool, and storage is the name of the storage pool.
	zpool, storage string
}

func (p zfsSetup) volume() string { return p.zpool + "/on-" + p.storage + "_00000" }

// zfsPools creates a thick pool on a mirror and a thin pool on a single disk. Volumes in both must keep their
// data across a resize that is requested while the satellites are down. Foreign volumes must remain
// untouched, and capacity limits must be enforced.
func zfsPools(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := cluster{lab: l}
	c.startDaemons(ctx, t)
	setups := []zfsSetup{{l.Node(1), "tank", "thick"}, {l.Node(2), "slim", "thin"}}
	c.createZpools(ctx, t, setups)
	c.plantForeignZvols(ctx, t, setups)
	foreign := c.foreignZvols(ctx, t, setups)
	for _, p := range setups {
		c.spawnIn(ctx, t, p.storage, "on-"+p.storage, "64M")
		mustShell(ctx, t, p.node, awaitLink(p.volume())+`
mkfs.ext4 -q /dev/zvol/`+p.volume()+`
mount /dev/zvol/`+p.volume()+` /mnt
dd if=/dev/urandom of=/mnt/file bs=1M count=32 status=none
sha256sum </mnt/file >/root/want
umount /mnt`)
	}
	if got := zfsGet(ctx, t, setups[0], "refreservation"); got == "none" || got == "0" {
		t.Errorf("the thick volume has the reservation %s, want its size", got)
	}
	if got := zfsGet(ctx, t, setups[1], "refreservation"); got != "none" && got != "0" {
		t.Errorf("the thin volume has the reservation %s, want none", got)
	}
	c.growWithDeadSatellites(ctx, t, setups)
	for _, p := range setups {
		got := mustShell(ctx, t, p.node, `
e2fsck -fp /dev/zvol/`+p.volume()+` >/run/fsck || { cat /run/fsck >&2; exit 1; }
resize2fs /dev/zvol/`+p.volume()+` >/run/resize 2>&1 || { cat /run/resize >&2; exit 1; }
mount /dev/zvol/`+p.volume()+` /mnt
dd if=/dev/zero of=/mnt/more bs=1M count=64 conv=fsync status=none
sha256sum </mnt/file | cmp - /root/want && echo same
umount /mnt`)
		if got != "same" {
			t.Errorf("%s: the file differs after the resize: %s", p.volume(), got)
		}
	}
	c.checkStoppedZvol(ctx, t, setups[1])
	c.refuseForeignZvols(ctx, t, setups)
	c.checkCapacityLimits(ctx, t, setups)
	c.checkZpoolFaults(ctx, t, setups)
	c.checkDeferredDestroy(ctx, t, setups)
	for _, p := range setups {
		c.runCLI(ctx, t, "resource-definition", "delete", "on-"+p.storage)
		c.emptyTrash(ctx, t)
		left := mustRun(ctx, t, p.node, "zfs", "list", "-H", "-r", "-o", "name", p.zpool)
		if strings.Contains(left, "/on-") || strings.Contains(left, "/brief") || strings.Contains(left, "/trash-") {
			t.Errorf("volumes were not removed:\n%s", left)
		}
	}
	if after := c.foreignZvols(ctx, t, setups); after != foreign {
		t.Errorf("foreign volumes changed:\nbefore\n%s\nafter\n%s", foreign, after)
	}
}

// checkStoppedZvol checks that a volume, which a deletion makes read-only, can be written again after a cancellation
// and after a restore from the trash.
func (c cluster) checkStoppedZvol(ctx context.Context, t *testing.T, p zfsSetup) {
	t.Helper()
	name, device := "on-"+p.storage, "/dev/zvol/"+p.volume()
	checkWritable := func() {
		c.awaitScript(ctx, t, p.node, "a writable volume", "test $(zfs get -H -o value readonly "+p.volume()+") = off")
		mustShell(ctx, t, p.node, awaitLink(p.volume())+"\nmount -w "+device+` /mnt
date >/mnt/written; sha256sum </mnt/file | cmp - /root/want; umount /mnt`)
	}
	c.runCLI(ctx, t, "volume-definition", "create", name, "8M") // a single device needs no stop
	mustShell(ctx, t, p.node, wrapTool("zfs",
		`[ "$2" != readonly=on ] || { touch /run/stopping; until [ -e /run/go ]; do sleep 0.2; done; }`))
	mustShell(ctx, t, c.lab.Node(1), vm.BinaryClient+" resource-definition delete "+name+" >/run/delete.log 2>&1 &")
	c.awaitScript(ctx, t, p.node, "the start of the deletion", "test -e /run/stopping")
	mustShell(ctx, t, p.node, "sleep 600 <"+device+" >/dev/null 2>&1 & echo $! >/run/reader; touch /run/go")
	c.awaitScript(ctx, t, c.lab.Node(1), "the failure of the deletion", "grep -q 'has been opened' /run/delete.log")
	mustShell(ctx, t, p.node, "kill $(cat /run/reader)")
	checkWritable()
	c.awaitUnused(ctx, t, name)
	c.runCLI(ctx, t, "resource-definition", "delete", name)
	c.runCLI(ctx, t, "volume", "undelete", name)
	checkWritable()
}

// day0OnZFS adds a replica to a large sparse ZFS volume. A full sync would exceed the time limit.
func day0OnZFS(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, v := cluster{lab: l}, sparseVolume{"vol", 256 << 10}
	c.startDaemons(ctx, t)
	for _, n := range l.Nodes() {
		c.runCLI(ctx, t, "node", "create", n.Name(), n.Addr(vm.NetA))
		c.runCLI(ctx, t, "physical-storage", "create-device-pool", "zfsthin", n.Name(),
			mustShell(ctx, t, n, "readlink -f "+n.Disk(1)), "--pool-name", "tank", "--storage-pool", pool)
	}
	c.runCLI(ctx, t, "controller", "set-property", "MaxOversubscriptionRatio", "1000")
	c.createSparse(ctx, t, v, "n1")
	c.addDisk(ctx, t, v, l.Node(2))
	const disk = "/dev/zvol/tank/vol_00000"
	if got, want := v.checksum(ctx, t, l.Node(2), disk), v.checksum(ctx, t, l.Node(1), disk); got != want {
		t.Errorf("the new disk has the checksum %s, want %s", got, want)
	}
	c.removeSparse(ctx, t, v) // Compare would read all of it
}

// createZpools creates the pools through Holdfast and checks that a disk in use is rejected.
func (c cluster) createZpools(ctx context.Context, t *testing.T, setups []zfsSetup) {
	t.Helper()
	for _, p := range setups {
		c.runCLI(ctx, t, "node", "create", p.node.Name(), p.node.Addr(vm.NetA))
	}
	disk := func(n *vm.Node, nr string) string {
		return mustShell(ctx, t, n, "readlink -f /dev/disk/by-id/virtio-$(hostname)-data"+nr)
	}
	thick, thin := setups[0], setups[1]
	one, two := disk(thick.node, "1"), disk(thick.node, "2")
	c.runCLI(ctx, t, "physical-storage", "create-device-pool", "zfs", thick.node.Name(), one, two,
		"--pool-name", thick.zpool, "--storage-pool", thick.storage, "--zpool-create-arguments", "mirror -o ashift=12")
	c.runCLI(ctx, t, "physical-storage", "create-device-pool", "zfsthin", thin.node.Name(), disk(thin.node, "1"),
		"--pool-name", thin.zpool, "--storage-pool", thin.storage)
	layout := mustRun(ctx, t, thick.node, "zpool", "list", "-H", "-v", "-P", "-L", "-o", "name", thick.zpool)
	for _, want := range []string{"mirror-0", one + "1", two + "1"} {
		if !strings.Contains(layout, want) {
			t.Errorf("the pool does not contain %s:\n%s", want, layout)
		}
	}
	out, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "--no-color", "physical-storage", "create-device-pool", "zfs",
		thick.node.Name(), two, "--pool-name", "again")
	if err == nil {
		t.Errorf("a disk in use was accepted for a second pool:\n%s", out)
	}
	for _, p := range setups {
		c.runCLI(ctx, t, "resource-group", "create", "in-"+p.storage, "--place-count", "1", "--storage-pool", p.storage,
			"--layer-list", "storage")
		c.runCLI(ctx, t, "volume-group", "create", "in-"+p.storage)
	}
}

func (c cluster) spawnIn(ctx context.Context, t *testing.T, storage, name, size string) {
	t.Helper()
	c.runCLI(ctx, t, "resource-group", "spawn-resources", "in-"+storage, name, size)
}

// plantForeignZvols creates two volumes with Holdfast-style names in each pool: one without an ownership tag
// and one with the tag of another volume.
func (c cluster) plantForeignZvols(ctx context.Context, t *testing.T, setups []zfsSetup) {
	t.Helper()
	for _, p := range setups {
		var text strings.Builder
		text.WriteString("zfs create -s -V 16M " + p.zpool + "/taken_00000\n" +
			"zfs create -s -V 16M -o holdfast:uuid=aaaaaaaa-2222-4333-8444-555555555555 " + p.zpool + "/other_00000\n")
		for _, name := range []string{"taken", "other"} {
			text.WriteString(awaitLink(p.zpool+"/"+name+"_00000") +
				"\ndd if=/dev/urandom of=/dev/zvol/" + p.zpool + "/" + name +
				"_00000 bs=1M count=16 oflag=direct status=none\n")
		}
		mustShell(ctx, t, p.node, text.String())
	}
}

// foreignZvols returns the checksums and properties of the foreign volumes.
func (c cluster) foreignZvols(ctx context.Context, t *testing.T, setups []zfsSetup) string {
	t.Helper()
	var all []string
	for _, p := range setups {
		all = append(all, mustShell(ctx, t, p.node, `
for v in `+p.zpool+`/taken_00000 `+p.zpool+`/other_00000; do
	sha256sum /dev/zvol/$v
	zfs get -H -p -o name,property,value guid,creation,volsize,refreservation,holdfast:uuid $v
done`))
	}
	return strings.Join(all, "\n")
}

// refuseForeignZvols requests volumes whose names are taken. The error must name the foreign volume, and
// deleting the failed resource must not remove it.
func (c cluster) refuseForeignZvols(ctx context.Context, t *testing.T, setups []zfsSetup) {
	t.Helper()
	for _, p := range setups {
		for _, name := range []string{"taken", "other"} {
			out, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "--no-color", "resource-group", "spawn-resources",
				"in-"+p.storage, name, "32M")
			if !strings.Contains(fmt.Sprint(err, out), p.zpool+"/"+name+"_00000") {
				t.Errorf("spawning over a foreign volume returned %v %s; want the name of the volume", err, out)
			}
			c.runCLI(ctx, t, "resource-definition", "delete", name)
		}
	}
}

// growWithDeadSatellites requests a resize while the satellites are down and waits for it to finish after
// they restart.
func (c cluster) growWithDeadSatellites(ctx context.Context, t *testing.T, setups []zfsSetup) {
	t.Helper()
	for _, p := range setups {
		noError(t, p.node.KillDaemon(ctx, vm.BinarySatellite))
	}
	for _, p := range setups {
		out, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "--no-color", "volume-definition", "set-size",
			"on-"+p.storage, "0", "128M")
		t.Logf("resizing without a satellite returned: %v\n%s", err, out)
	}
	for _, p := range setups {
		if got := zfsGet(ctx, t, p, "volsize"); got != fmt.Sprint(64<<20) {
			t.Errorf("%s has %s bytes while its satellite is dead, want 64 MiB", p.volume(), got)
		}
		noError(t, p.node.StartSatellite(ctx))
	}
	for _, p := range setups {
		c.await(ctx, t, p.volume()+" to have grown", func() (bool, string) {
			got := zfsGet(ctx, t, p, "volsize")
			return got == fmt.Sprint(128<<20), got
		})
	}
}

// checkCapacityLimits checks that a thick pool is limited by its free space and a thin pool by its
// oversubscription ratio.
func (c cluster) checkCapacityLimits(ctx context.Context, t *testing.T, setups []zfsSetup) {
	t.Helper()
	thick, thin := setups[0], setups[1]
	c.runCLI(ctx, t, "storage-pool", "set-property", thin.node.Name(), thin.storage, "MaxOversubscriptionRatio", "2")
	refused := func(p zfsSetup, size, why string) {
		t.Helper()
		out, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "--no-color", "resource-group", "spawn-resources",
			"in-"+p.storage, "big", size)
		if err == nil || !strings.Contains(fmt.Sprint(err, out), why) {
			t.Errorf("a volume of %s in pool %s: %v %s; want it refused because of %q", size, p.storage, err, out, why)
		}
	}
	refused(thick, "2G", "free")
	refused(thin, "8G", "ratio 2")
	c.spawnIn(ctx, t, thin.storage, "first", "2500M")
	refused(thin, "2500M", "ratio 2")
	// Delete immediately, while udev may still be probing the new device.
	c.runCLI(ctx, t, "resource-definition", "delete", "first")
	for range 3 {
		c.spawnIn(ctx, t, thin.storage, "brief", "32M")
		c.runCLI(ctx, t, "resource-definition", "delete", "brief")
	}
}

// checkZpoolFaults checks that a degraded mirror remains usable, and that the error for a pool that is not
// imported names the fix.
func (c cluster) checkZpoolFaults(ctx context.Context, t *testing.T, setups []zfsSetup) {
	t.Helper()
	mirror, single := setups[0], setups[1]
	lost := mustShell(ctx, t, mirror.node,
		"zpool list -H -v -P -o name "+mirror.zpool+" | awk '/data2|vdc/ {print $1; exit}'")
	mustShell(ctx, t, mirror.node, "zpool offline "+mirror.zpool+" "+lost)
	c.spawnIn(ctx, t, mirror.storage, "degraded", "32M")
	mustShell(ctx, t, mirror.node, "zpool online "+mirror.zpool+" "+lost)
	c.runCLI(ctx, t, "resource-definition", "delete", "degraded")
	c.checkExportedZpool(ctx, t, single)
}

// checkExportedZpool requests volumes in a pool that is not imported. The first request races with the satellite's
// next scan: it is stored if it arrives earlier, and refused otherwise. The second one is always refused.
func (c cluster) checkExportedZpool(ctx context.Context, t *testing.T, single zfsSetup) {
	t.Helper()
	spawn := func(name string) (isStored bool) {
		out, err := c.lab.Node(1).Run(ctx, vm.BinaryClient, "--no-color", "resource-group", "spawn-resources",
			"in-"+single.storage, name, "32M")
		answer := fmt.Sprint(err, out)
		if !strings.Contains(answer, "zpool import") || !strings.Contains(answer, "'"+single.zpool+"'") {
			t.Errorf("with the pool exported, spawn returned %s; want the pool's name and 'zpool import'", answer)
		}
		return !strings.Contains(answer, "Not enough available nodes")
	}
	awaitFault := func(want bool) {
		c.await(ctx, t, "the new state of the pool", func() (bool, string) {
			out := c.outputOf(ctx, "storage-pool", "list")
			return strings.Contains(out, "zpool import") == want, out
		})
	}
	mustShell(ctx, t, single.node, "udevadm settle; zpool export "+single.zpool)
	isStored := spawn("away")
	awaitFault(true)
	if spawn("refused") {
		t.Error("a volume was placed in a pool that is known to be exported")
	}
	mustShell(ctx, t, single.node, "zpool import "+single.zpool+"; "+awaitLink(single.volume()))
	awaitFault(false)
	if !isStored {
		c.spawnIn(ctx, t, single.storage, "away", "32M")
	}
	c.await(ctx, t, "the volume that was requested while the pool was exported", func() (bool, string) {
		out, err := single.node.Run(ctx, "zfs", "list", "-H", "-o", "name", single.zpool+"/away_00000")
		return err == nil, out
	})
	c.runCLI(ctx, t, "resource-definition", "delete", "away")
}

// checkDeferredDestroy deletes volumes that have snapshots which were taken outside Holdfast. The snapshots
// must stay readable, and the volumes must be destroyed after the user destroys the snapshots.
func (c cluster) checkDeferredDestroy(ctx context.Context, t *testing.T, setups []zfsSetup) {
	t.Helper()
	for _, p := range setups {
		c.spawnIn(ctx, t, p.storage, "kept", "32M")
		kept := p.zpool + "/kept_00000"
		want := mustShell(ctx, t, p.node, awaitLink(kept)+`
dd if=/dev/urandom of=/dev/zvol/`+kept+` bs=1M count=16 oflag=direct conv=fsync status=none
zfs snapshot `+kept+`@mine
head -c 16M /dev/zvol/`+kept+` | sha256sum`)
		c.runCLI(ctx, t, "resource-definition", "delete", "kept")
		c.emptyTrash(ctx, t)
		snapshot := mustShell(ctx, t, p.node,
			"zfs list -H -t snapshot -o name -r "+p.zpool+" | grep '/_deleted_.*@mine'")
		got := mustShell(ctx, t, p.node, "zfs clone "+snapshot+" "+p.zpool+"/look\n"+awaitLink(p.zpool+"/look")+`
head -c 16M /dev/zvol/`+p.zpool+`/look | sha256sum
zfs destroy `+p.zpool+`/look`)
		if got != want {
			t.Errorf("the snapshot of a deleted volume reads %s, the volume had %s", got, want)
		}
		mustShell(ctx, t, p.node, "zfs destroy "+snapshot)
		c.await(ctx, t, "the removal of the renamed volume", func() (bool, string) {
			out := mustRun(ctx, t, p.node, "zfs", "list", "-H", "-r", "-o", "name", p.zpool)
			return !strings.Contains(out, "_deleted_"), out
		})
	}
}

// zfsGet returns a ZFS property of the setup's volume.
func zfsGet(ctx context.Context, t *testing.T, p zfsSetup, property string) string {
	t.Helper()
	return mustRun(ctx, t, p.node, "zfs", "get", "-H", "-p", "-o", "value", property, p.volume())
}

// awaitLink returns a script that waits for the device link of a volume, which udev creates after zfs has
// exited.
func awaitLink(volume string) string {
	return "udevadm settle --exit-if-exists=/dev/zvol/" + volume
}
