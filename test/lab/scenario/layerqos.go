package scenario

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// fileSystemAndLimits checks that new volumes get the requested file system, label and owner, and that I/O
// limits are applied to the cgroups, throttle writes and can be removed.
func fileSystemAndLimits(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	n := l.Node(2)
	shellOnAll(ctx, t, l,
		`mkdir -p /sys/fs/cgroup/load && echo +io >/sys/fs/cgroup/cgroup.subtree_control && test -e `+
			`/sys/fs/cgroup/load/io.max`)
	for _, f := range []struct{ kind, size, params, layers string }{
		{"ext4", "64M", "-L label-ext4 -m 0", "storage"},
		{"xfs", "320M", "-L label-xfs", "storage"},
		{"ext4", "64M", "-L label-drbd", "drbd,storage"},
	} {
		name := strings.TrimPrefix(strings.Fields(f.params)[1], "label-")
		c.defineResource(ctx, t, name, f.size, f.layers)
		for key, value := range map[string]string{"FileSystem/Type": f.kind, "FileSystem/MkfsParams": f.params,
			"FileSystem/User": "daemon", "FileSystem/Group": "mail"} {
			c.runCLI(ctx, t, "resource-definition", "set-property", name, key, value)
		}
		c.placeReplica(ctx, t, name, n)
		dev := c.awaitDevice(ctx, t, n, name)
		got := mustShell(ctx, t, n, fmt.Sprintf(`
for i in $(seq 100); do blkid -p %[1]s >/dev/null && break; sleep 0.2; done
mount %[1]s /mnt
blkid -p -o value -s TYPE %[1]s; blkid -p -o value -s LABEL %[1]s; stat -c %%U:%%G /mnt
umount /mnt`, dev))
		if want := f.kind + "\nlabel-" + name + "\ndaemon:mail"; got != want {
			t.Errorf("%s: the file system, its label and its owner are %q, want %q", name, got, want)
		}
	}
	c.checkLimits(ctx, t, n, "ext4")
	for _, name := range []string{"ext4", "xfs", "drbd"} {
		c.runCLI(ctx, t, "resource-definition", "delete", name)
	}
	c.awaitVolumes(ctx, t, nil)
}

// checkLimits sets I/O limits on a resource, checks their effect and removes them.
func (c cluster) checkLimits(ctx context.Context, t *testing.T, n *vm.Node, resource string) {
	t.Helper()
	dev := c.awaitDevice(ctx, t, n, resource)
	limits := func() string {
		return mustShell(ctx, t, n,
			"grep ^$(lsblk -dno MAJ:MIN "+dev+" | tr -d ' '): /sys/fs/cgroup/load/io.max || grep \"^$(lsblk -dno "+
				"MAJ:MIN "+dev+" | tr -d ' ') \" /sys/fs/cgroup/load/io.max || true")
	}
	const mib = "1048576"
	c.runCLI(ctx, t, "resource-definition", "set-property", resource, "sys/fs/blkio_throttle_write", mib)
	c.runCLI(ctx, t, "resource-definition", "set-property", resource, "sys/fs/blkio_throttle_read_iops", "500")
	c.await(ctx, t, "the limits in the control group", func() (bool, string) {
		got := limits()
		return strings.Contains(got, "wbps="+mib) && strings.Contains(got, "riops=500"), got
	})
	took := mustShell(ctx, t, n, `
echo $$ >/sys/fs/cgroup/load/cgroup.procs
begin=$(date +%s%N)
dd if=/dev/zero of=`+dev+` bs=512k count=8 seek=40 oflag=direct status=none
echo $(( ($(date +%s%N)-begin)/1000000 ))
echo $$ >/sys/fs/cgroup/cgroup.procs`)
	t.Logf("4 MiB took %s ms with a limit of 1 MiB/s", took)
	if len(took) < 4 || (len(took) == 4 && took < "2500") {
		t.Errorf("writing 4 MiB took %s ms, although 1 MiB/s is the limit", took)
	}
	c.runCLI(ctx, t, "resource-definition", "set-property", resource, "sys/fs/blkio_throttle_write", "")
	c.runCLI(ctx, t, "resource-definition", "set-property", resource, "sys/fs/blkio_throttle_read_iops", "")
	c.await(ctx, t, "no limits in the control group", func() (bool, string) {
		got := limits()
		return got == "", got
	})
}

// limitsThroughDRBD measures the limits with fio on the DRBD device of a diskful and of a diskless node. fio verifies
// what it has written.
func limitsThroughDRBD(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := twoReplicasAndClient(ctx, t, l)
	noError(t, l.AddPackages(ctx, "fio"))
	shellOnAll(ctx, t, l, "mkdir -p /sys/fs/cgroup/load && echo +io >/sys/fs/cgroup/cgroup.subtree_control")
	dev := c.device(ctx, t, l.Node(1), "vol")
	const limitKiB = 512
	for _, key := range []string{"sys/fs/blkio_throttle_write", "sys/fs/blkio_throttle_read"} {
		c.runCLI(ctx, t, "resource-definition", "set-property", "vol", key, strconv.Itoa(limitKiB<<10))
	}
	for _, n := range l.Nodes()[:2] {
		c.awaitScript(ctx, t, n, "the limits", "grep 'rbps=[0-9]* wbps=[0-9]' /sys/fs/cgroup/load/io.max")
		write, read := measureKiBPerSecond(ctx, t, n, dev)
		if max(write, read) > limitKiB*5/4 {
			t.Errorf("%s writes %d and reads %d KiB/s, with a limit of %d", n.Name(), write, read, limitKiB)
		}
	}
	for _, key := range []string{"sys/fs/blkio_throttle_write", "sys/fs/blkio_throttle_read"} {
		c.runCLI(ctx, t, "resource-definition", "set-property", "vol", key, "")
	}
	for _, n := range l.Nodes()[:2] {
		c.awaitScript(ctx, t, n, "no limits", "! grep 'bps=[0-9]' /sys/fs/cgroup/load/io.max")
		if write, read := measureKiBPerSecond(ctx, t, n, dev); min(write, read) < 2*limitKiB {
			t.Errorf("%s is too slow without a limit to show its effect: %d and %d KiB/s", n.Name(), write, read)
		}
	}
}

func measureKiBPerSecond(ctx context.Context, t *testing.T, n *vm.Node, dev string) (write, read int) {
	t.Helper()
	out := mustShell(ctx, t, n, `echo $$ >/sys/fs/cgroup/load/cgroup.procs; cd /run
fio --name=load --filename=`+dev+` --rw=write --bs=64k --size=6m --direct=1 --ioengine=libaio --iodepth=4 \
	--verify=crc32c --output-format=json | jq -r '.jobs[0] | "\(.write.bw) \(.read.bw)"'`)
	if _, err := fmt.Sscan(out, &write, &read); err != nil {
		t.Fatalf("cannot read fio's result %q: %v", out, err)
	}
	t.Logf("%s writes %d and reads %d KiB/s", n.Name(), write, read)
	return write, read
}
