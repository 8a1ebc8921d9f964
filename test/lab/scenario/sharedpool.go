package scenario

import (
	"context"
	"strconv"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// joinArray connects a node to the disk that n3 exports and starts the lock managers without a watchdog.
const joinArray = `
[[ $HOSTNAME != n3 ]] || exit 0
modprobe nvme-tcp; nvme connect -t tcp -a 10.77.0.3 -s 4420 -n ` + nvmeTarget + nvmeDisk + `
echo "global { use_lvmlockd = 1 } local { host_id = ${HOSTNAME#n} }" >/etc/lvm/lvmlocal.conf
mkdir -p /run/lvm
sanlock daemon -w 0 -U root -G root >/dev/null 2>&1 </dev/null
lvmlockd --gl-type sanlock --sanlock-timeout 3 >/dev/null 2>&1 </dev/null`

// sharedPool lets two satellites use the same volume group under lvmlockd. A volume must move between them
// with its data, never be active on both, and be destroyed with its last replica.
func sharedPool(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, first, second := cluster{lab: l}, l.Node(1), l.Node(2)
	noError(t, l.AddPackages(ctx, "lvm2-lockd", "sanlock"))
	exportDisk(ctx, t, l.Node(3))
	shellOnAll(ctx, t, l, joinArray)
	mustShell(ctx, t, first, "vgcreate --config global/sanlock_lv_extend=128 --shared san /dev/nvme0n1")
	mustShell(ctx, t, second, "vgchange --lockstart san")
	c.startDaemons(ctx, t)
	mustShell(ctx, t, first, "for i in 1 2; do holdfast node create n$i 10.77.0.$i; done")
	g := openGuide(t, "howto/shared-pools.md", "alpha", "n1", "bravo", "n2", "shared_vg", "san", "vm1", "vol",
		"10G", "16M")
	g.run(ctx, first, "storage-pool create")
	g.run(ctx, first, "make-available")
	c.runCLI(ctx, t, "resource", "make-available", "n1", "vol")
	const (
		device = "/dev/san/vol_00000"
		read   = "dd if=" + device + " bs=1M count=4 iflag=direct status=none | sha256sum"
	)
	want := mustShell(ctx, t, first, "dd if=/dev/urandom of="+device+" bs=1M count=4 oflag=direct status=none; "+read)
	checkExclusive := func(active, idle *vm.Node) {
		t.Helper()
		if got := mustShell(ctx, t, active, read); got != want {
			t.Errorf("%s reads %s, want %s", active.Name(), got, want)
		}
		if _, err := idle.Shell(ctx, "test -e "+device+" || lvchange -ay san/vol_00000"); err == nil {
			t.Fatalf("%s can use the volume too", idle.Name())
		}
	}
	c.runCLI(ctx, t, "resource", "make-available", "n2", "vol")
	checkExclusive(second, first)
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "32M")
	c.runCLI(ctx, t, "resource", "delete", "n2", "vol")
	c.runCLI(ctx, t, "resource", "activate", "n1", "vol")
	checkExclusive(first, second)
	if size := mustRun(ctx, t, first, "blockdev", "--getsize64", device); size != strconv.Itoa(32<<20) {
		t.Errorf("the volume has %s bytes", size)
	}
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", "san")
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	if left := mustRun(ctx, t, second, "lvs", "--noheadings", "san"); left != "" {
		t.Errorf("the volume group still has %s", left)
	}
}
