package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// linstorTarget creates a dm-cache on a bcache and exports it on $addr, with LINSTOR's names, sizes and options.
const linstorTarget = `
modprobe -a bcache dm-cache dm-cache-smq nvmet nvmet-tcp
for lv in vol:65544 vol.bcache:524288 vol.dmcache_cache:16384 vol.dmcache_meta:4160; do
	lvcreate -qq -V ${lv#*:}k --thinpool pool -n ${lv%:*}_00000 vg
done
make-bcache -B /dev/vg/vol_00000 --writeback >/dev/null
cset=$(make-bcache -C /dev/vg/vol.bcache_00000 --writeback | awk '/^Set UUID/ {print $3}')
udevadm settle
for lv in vol vol.bcache; do echo /dev/vg/${lv}_00000 >/sys/fs/bcache/register_quiet; done
until [ -e /sys/fs/bcache/$cset -a -b /dev/bcache0 ]; do sleep 1; done
echo $cset >/sys/block/bcache0/bcache/attach
dmsetup create linstor_cache_vol_00000 --table "0 $(blockdev --getsz /dev/bcache0) cache \
/dev/vg/vol.dmcache_meta_00000 /dev/vg/vol.dmcache_cache_00000 /dev/bcache0 4096 1 writeback smq 0"
cd /sys/kernel/config/nvmet
sub=$PWD/subsystems/LS-NVMe_vol
mkdir -p $sub/namespaces/1 ports/1
echo 1 >$sub/attr_allow_any_host
echo /dev/mapper/linstor_cache_vol_00000 >$sub/namespaces/1/device_path
echo 1 >$sub/namespaces/1/enable
for a in traddr=$addr trtype=tcp trsvcid=4420 adrfam=ipv4; do echo ${a#*=} >ports/1/addr_${a%=*}; done
ln -s $sub ports/1/subsystems/LS-NVMe_vol`

// linstorInitiator connects to $addr and puts a write cache on top.
const linstorInitiator = `
modprobe -a nvme-tcp dm-writecache
lvcreate -qq -V 32768k --thinpool pool -n vol.cache_00000 vg
nvme connect --transport=tcp --nqn=LS-NVMe_vol --traddr=$addr --trsvcid=4420
until [ -b /dev/nvme0n1 ]; do sleep 1; done
dmsetup create linstor_writecache_vol_00000 --table \
	"0 $(blockdev --getsz /dev/nvme0n1) writecache s /dev/nvme0n1 /dev/vg/vol.cache_00000 4096 0"`

// linstorLayerRows exports the database, adds the replicas of "vol" in $pool to it, and lets LINSTOR take over.
const linstorLayerRows = `
holdfast-controller db export-linstor /root/empty.json /root/defined.json
jq --arg pool "${pool^^}" '
def put($table; $row): (.tables[] | select(.name == $table).data) += [$row];
def at($n): {node_name: "N\($n)", resource_name: "VOL", snapshot_name: ""};
def layer($n; $id; $parent; $kind; $suffix): put("LAYER_RESOURCE_IDS"; at($n) + {layer_resource_id: $id,
	layer_resource_parent_id: $parent, layer_resource_kind: $kind, layer_resource_suffix: $suffix});
def storage($n; $id; $parent; $suffix; $in): layer($n; $id; $parent; "STORAGE"; $suffix) |
	put("LAYER_STORAGE_VOLUMES"; {layer_resource_id: $id, vlm_nr: 0, stor_pool_name: $in});
def replica($n; $flags; $in): ($n * 10) as $id |
	put("RESOURCES"; at($n) + {uuid: "99999999-0000-4000-8000-00000000001\($n)", resource_flags: $flags}) |
	put("VOLUMES"; at($n) + {uuid: "99999999-0000-4000-8000-00000000002\($n)", vlm_nr: 0}) |
	layer($n; $id; null; "WRITECACHE"; "") | layer($n; $id + 1; $id; "NVME"; "") |
	layer($n; $id + 2; $id + 1; "CACHE"; "") | layer($n; $id + 3; $id + 2; "BCACHE"; "") |
	storage($n; $id + 4; $id + 3; ""; $in);
replica(1; 0; $pool) | storage(1; 15; 12; ".dmcache_cache"; $pool) | storage(1; 16; 12; ".dmcache_meta"; $pool) |
storage(1; 17; 13; ".bcache"; $pool) | replica(2; 516; "DFLTDISKLESSSTORPOOL") | storage(2; 25; 20; ".cache"; $pool)
' /root/defined.json >/root/linstor-db.json
rm -r /var/lib/holdfast /var/lib/holdfast-controller
systemctl enable -q --now linstor-controller`

// adoptLayers takes over a mounted volume with all three caches and NVMe from LINSTOR. The switch must find no
// difference, and the cached data and the UUID of the namespace must survive a power failure.
func adoptLayers(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	target, initiator := l.Node(1), l.Node(2)
	c.runCLI(ctx, t, "controller", "set-property", "NVMe/TRType", "tcp")
	c.runCLI(ctx, t, "controller", "set-property", "BCache/Writeback", "true")
	c.defineResource(ctx, t, "vol", "64M", "writecache,nvme,cache,bcache,storage")
	noError(t, target.KillDaemon(ctx, vm.BinaryController))
	for _, n := range l.Nodes() {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	}
	prelude := stubs + "rm -rf /var/lib/holdfast-satellite; pool=" + pool + " addr=" + target.Addr(vm.NetA)
	mustShell(ctx, t, target, prelude+linstorLayerRows+linstorTarget)
	mustShell(ctx, t, initiator, prelude+linstorInitiator)
	const top, readUUID = "/dev/mapper/linstor_writecache_vol_00000", "cat /sys/block/nvme?n1/uuid"
	sum, uuid := createTestFile(ctx, t, initiator, top, "/mnt", 8), mustShell(ctx, t, initiator, readUUID)

	t.Log(mustShell(ctx, t, target, "holdfast adopt switch --ssh labsh 2>&1"))
	for _, n := range l.Nodes() {
		c.awaitDevice(ctx, t, n, "vol")
		if out := mustShell(ctx, t, n, "dmsetup info -c -o uuid"); !strings.Contains(out, "HOLDFAST-") {
			t.Errorf("the cache on %s has no ownership tag:\n%s", n.Name(), out)
		}
	}
	checkSum(t, "after the switch", mustShell(ctx, t, initiator,
		"touch /mnt/after; sync; echo 3 >/proc/sys/vm/drop_caches; sha256sum </mnt/data"), sum)
	mustShell(ctx, t, target, "sync")
	c.reboot(ctx, t)
	checkSum(t, "after the power cut", mountAndChecksum(ctx, t, initiator, c.awaitDevice(ctx, t, initiator, "vol")),
		sum)
	if got := mustShell(ctx, t, initiator, readUUID); got != uuid {
		t.Errorf("the UUID of the namespace changed from %s to %s", uuid, got)
	}
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitVolumes(ctx, t, nil)
	c.checkNoDevices(ctx, t, "_00000", "LS-NVMe_vol", "bcache")
}
