package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

const (
	// dirtyPools leaves data in the free space of both pools, which a copy must not expose.
	dirtyPools = `
lvcreate -qq -L 300M -n old fastvg; lvcreate -qq -V 300M -T vg/pool -n old
for d in /dev/{fastvg,vg}/old; do
	head -c 300M /dev/zero | tr '\0' x | dd of=$d bs=1M iflag=fullblock oflag=direct status=none
done
lvremove -qq -y fastvg/old vg/old; mkdir /srv/files`
	// sparseImage creates an image as large as a device, with data that is not aligned to chunks, and at its end.
	sparseImage = `
truncate -s $(blockdev --getsize64 %s) /root/image; last=$(($(stat -c %%s /root/image) / 4096 - 1))
for range in 1:2000 3001:1 5000:7 $last:1; do
	dd if=/dev/urandom of=/root/image bs=4k seek=${range%%:*} count=${range#*:} conv=notrunc status=none
done; stat -c %%s /root/image`
	copyLeftovers = `set +e
lvs --noheadings -o lv_name | grep CF_; dmsetup ls | grep holdfast-copy; ls /srv/files | grep CF_
find /var/lib -name 'copy-*.json'; ss -Hltn 'sport >= 12000 and sport <= 12999'; true`
)

// copyTest compares resources with the image that was imported into their common source.
type copyTest struct {
	cluster
	bytes, sum string
}

// blockCopies imports an image into a thick volume, and passes it along clones that change the pool and the
// layers. Every replica must read the same as the image, to its last byte.
func blockCopies(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := copyTest{cluster: bringUpLayers(ctx, t, l)}
	n := l.Node(1)
	shellOnAll(ctx, t, l, dirtyPools)
	c.allowSlowSnapshots(ctx, t)
	mustShell(ctx, t, n, `holdfast encryption create-passphrase --passphrase secret
for kv in "Writecache/PoolName fast" "Writecache/Size 32768" \
	"StorDriver/LuksFormatOptions --pbkdf=pbkdf2 --pbkdf-force-iterations=1000 --offset=40960"; do
	holdfast controller set-property -- ${kv%% *} "${kv#* }"
done
for n in n1 n2; do holdfast storage-pool create filethin $n files /srv/files; done`)
	c.defineResource(ctx, t, "vol", "30M", "drbd,storage")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "vol", "--storage-pool", fastPool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	device := c.awaitDevice(ctx, t, n, "vol")
	c.bytes = mustShell(ctx, t, n, fmt.Sprintf(sparseImage, device))
	c.sum = mustShell(ctx, t, n, "sha256sum </root/image")
	c.runCLI(ctx, t, "volume", "import", "--force", "vol", "0", "/root/image")
	c.expectImage(ctx, t, "vol", 1, 2)

	source := "vol"
	for i, options := range []string{"", "-s thin", "-s files", "-s thin -l drbd,luks,storage", "-s fast",
		"-s thin -l drbd,storage"} {
		name := fmt.Sprint("clone", i)
		t.Log(mustShell(ctx, t, n, fmt.Sprintf("holdfast resource-definition clone %s %s %s", source, name, options)))
		c.awaitDisks(ctx, t, name, upToDate, upToDate)
		c.expectImage(ctx, t, name, 1, 2)
		source = name
	}
	if used := mustShell(ctx, t, n, "lvs --noheadings -o data_percent vg/clone1_00000"); parseInt(t,
		strings.Split(used, ".")[0]) > 40 {
		t.Errorf("the thin clone of a sparse volume has allocated %s %%", used)
	}
	c.runCLI(ctx, t, "resource-definition", "clone", "clone1", "cached", "--node", "n1", "-l", "writecache,storage")
	c.expectImage(ctx, t, "cached", 1)
	openGuide(t, "howto/snapshots.md", " db 0", " clone5 0").run(ctx, n, "volume export")
	mustShell(ctx, t, n, "cmp -n "+c.bytes+" /root/image db.raw")
	c.expectImage(ctx, t, "clone5", 1, 2)
	const importPipe = " /root/image | holdfast volume import --force clone5 0 -"
	mustShell(ctx, t, n, "if head -c 4096"+importPipe+" 2>/root/error; then exit 1; fi; grep 'after 4096' /root/error")
	mustShell(ctx, t, n, "cat"+importPipe+" --size-bytes "+c.bytes)
	c.expectImage(ctx, t, "clone5", 1, 2)
	c.interruptCopy(ctx, t, device)
	c.awaitNoLeftovers(ctx, t)
}

// copiesBetweenNodes passes an image back and forth between two nodes. During the first copy, the source loses
// power after a checkpoint.
func copiesBetweenNodes(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := copyTest{cluster: bringUpLayers(ctx, t, l)}
	n1, n2 := l.Node(1), l.Node(2)
	shellOnAll(ctx, t, l, dirtyPools)
	c.allowSlowSnapshots(ctx, t)
	mustShell(ctx, t, n1, `holdfast encryption create-passphrase --passphrase secret
holdfast controller set-property -- StorDriver/LuksFormatOptions "--pbkdf=pbkdf2 --pbkdf-force-iterations=1000"`)
	c.defineResource(ctx, t, "vol", "100M", "drbd,storage")
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", fastPool)
	device := c.awaitDevice(ctx, t, n2, "vol")
	c.bytes = mustShell(ctx, t, n2, fmt.Sprintf(sparseImage, device))
	c.sum = mustShell(ctx, t, n2, `dd if=/dev/urandom of=/root/image bs=1M seek=70 count=25 conv=notrunc status=none
dd if=/root/image of=`+device+` bs=1M oflag=direct status=none; sha256sum </root/image`)

	c.runCLI(ctx, t, "controller", "set-property", "Clone/MaxRate", "256")
	c.runCLI(ctx, t, "resource-definition", "clone", "vol", "far", "--no-wait", "--target-nodes", "n1")
	c.await(ctx, t, "a checkpoint", func() (bool, string) {
		saved := mustShell(ctx, t, n1, "find /var/lib -name 'copy-*.json' -exec cat {} +")
		return saved != "" && !strings.Contains(saved, `"offset":0`), saved
	})
	id := mustShell(ctx, t, n1, "holdfast -m operation list --states running | jq -r '.. | .id? // empty'")
	n2.PowerOff()
	noError(t, n2.PowerOn(ctx))
	noError(t, n2.StartSatellite(ctx))
	c.runCLI(ctx, t, "controller", "set-property", "Clone/MaxRate", "0")
	t.Log(c.runCLI(ctx, t, "operation", "wait", "--wait-timeout", "240", id))
	c.expectImage(ctx, t, "far", 1)

	const clone = "holdfast resource-definition clone "
	t.Log(mustShell(ctx, t, n1, clone+"far secret -s thin -l drbd,luks,storage --target-nodes n2"))
	t.Log(mustShell(ctx, t, n1, clone+"secret both --target-nodes n1 n2"))
	c.awaitDisks(ctx, t, "both", upToDate, upToDate)
	c.expectImage(ctx, t, "both", 1, 2)
	c.expectImage(ctx, t, "vol", 2)
	c.awaitNoLeftovers(ctx, t)
}

func (c copyTest) awaitNoLeftovers(ctx context.Context, t *testing.T) {
	c.await(ctx, t, "no leftovers", func() (bool, string) {
		left := strings.Join(c.onEach(ctx, t, copyLeftovers), "")
		return left == "", left
	})
}

// interruptCopy overwrites the source of a slow copy, and cuts the power of a node. The clone must still have
// the data from when it was requested. A second copy is canceled.
func (c copyTest) interruptCopy(ctx context.Context, t *testing.T, sourceDevice string) {
	n := c.lab.Node(1)
	start := func(name string) (id string) {
		c.runCLI(ctx, t, "resource-definition", "clone", "vol", name, "-s", pool, "--no-wait")
		c.await(ctx, t, "the copy to progress", func() (bool, string) {
			id = mustShell(ctx, t, n, `holdfast -m operation list --states running |
jq -r '.. | select(.progress?.percent > 0) | .id'`)
			return id != "", ""
		})
		return id
	}
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "Clone/MaxRate", "64")
	id := start("resumed")
	mustShell(ctx, t, n, "dd if=/dev/urandom of="+sourceDevice+" bs=1M count=9 oflag=direct status=none")
	c.lab.Node(2).PowerOff()
	c.runCLI(ctx, t, "resource-definition", "set-property", "resumed", "Clone/MaxRate", "0")
	noError(t, c.lab.Node(2).PowerOn(ctx))
	noError(t, c.lab.Node(2).StartSatellite(ctx))
	t.Log(c.runCLI(ctx, t, "operation", "wait", "--wait-timeout", "240", id))
	c.awaitDisks(ctx, t, "resumed", upToDate, upToDate)
	c.expectImage(ctx, t, "resumed", 1, 2)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate)
	c.runCLI(ctx, t, "operation", "cancel", start("canceled"))
}

func (c copyTest) expectImage(ctx context.Context, t *testing.T, resource string, nodes ...int) {
	t.Helper()
	for _, i := range nodes {
		n := c.lab.Node(i)
		const sum = "dd if=%s bs=1M count=%s iflag=direct,count_bytes status=none | sha256sum"
		got := mustShell(ctx, t, n, fmt.Sprintf(sum, c.awaitDevice(ctx, t, n, resource), c.bytes))
		if got != c.sum {
			t.Errorf("%s on %s differs from the image", resource, n.Name())
		}
	}
}

// snapshotFollowsEvacuation moves a snapshot with its replica. It then rolls back across an added volume, using
// only the moved snapshot.
func snapshotFollowsEvacuation(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUp(ctx, t, l)
	c.allowSlowSnapshots(ctx, t)
	c.defineResource(ctx, t, "vol", "16M", "drbd,storage")
	c.runCLI(ctx, t, "resource", "create", "n1", "n2", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	want := mustShell(ctx, t, l.Node(1), writeRandomData+sumData)
	c.runCLI(ctx, t, "snapshot", "create", "vol", "before")
	mustShell(ctx, t, l.Node(1), writeRandomData)
	c.awaitUnused(ctx, t, "vol")
	t.Log(c.runCLI(ctx, t, "node", "evacuate", "n1"))
	c.await(ctx, t, "no volumes on n1", func() (bool, string) {
		left := c.volumes(ctx, t, l.Node(1))
		return len(left) == 0, fmt.Sprint(left)
	})
	c.runCLI(ctx, t, "snapshot", "delete", "vol", "before", "-n", "n2")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "8M")
	c.runCLI(ctx, t, "resource-definition", "wait-sync", "vol")
	c.rollBack(ctx, t, "vol", "before")
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	for _, n := range l.Nodes()[1:] {
		if got := mustShell(ctx, t, n, sumData+"; ! lvs vg/vol_00001 2>/dev/null"); got != want {
			t.Errorf("%s reads %s, want %s", n.Name(), got, want)
		}
	}
}
