package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
	"github.com/holdfast-storage/holdfast/test/speed"
)

// sparseVolume has 256 MiB of data, in 32 pieces that are spread evenly.
type sparseVolume struct {
	name    string
	sizeMiB int
}

// forPieces runs a command for each piece, whose offset in MiB is $at.
func (v sparseVolume) forPieces(command string) string {
	return fmt.Sprintf("for at in $(seq 0 %d %d); do %s; done", v.sizeMiB/32, v.sizeMiB-1, command)
}

func (v sparseVolume) checksum(ctx context.Context, t *testing.T, n *vm.Node, device string) string {
	t.Helper()
	return mustShell(ctx, t, n, v.forPieces("dd bs=1M count=8 skip=$at iflag=direct status=none if="+device)+" | cksum")
}

// bringUpOvercommitted is bringUp with pools that admit three volumes of 1 TiB.
func bringUpOvercommitted(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := cluster{lab: l}
	shellOnAll(ctx, t, l, thinPool+`vgextend -qq vg /dev/disk/by-id/virtio-$(hostname)-data2
lvextend -qq -L 3900M vg/pool`)
	c.startDaemons(ctx, t)
	c.register(ctx, t)
	c.runCLI(ctx, t, "controller", "set-property", "MaxOversubscriptionRatio", "1000")
	return c
}

// createSparse creates the volume on the given nodes, and fills it on n1.
func (c cluster) createSparse(ctx context.Context, t *testing.T, v sparseVolume, nodes ...string) {
	t.Helper()
	c.createEmpty(ctx, t, v, nodes...)
	c.fill(ctx, t, v, c.lab.Node(1))
}

func (c cluster) createEmpty(ctx context.Context, t *testing.T, v sparseVolume, nodes ...string) {
	t.Helper()
	c.runCLI(ctx, t, "resource-definition", "create", v.name)
	c.runCLI(ctx, t, "volume-definition", "create", v.name, fmt.Sprint(v.sizeMiB, "M"))
	c.runCLI(ctx, t, append(append([]string{"resource", "create"}, nodes...), v.name, "--storage-pool", pool)...)
}

func (c cluster) fill(ctx context.Context, t *testing.T, v sparseVolume, n *vm.Node) {
	t.Helper()
	mustShell(ctx, t, n, "head -c 9M /dev/urandom >/run/fill\n"+v.forPieces("dd if=/run/fill skip=$RANDOM "+
		"iflag=skip_bytes bs=1M count=8 seek=$at oflag=direct status=none of="+c.device(ctx, t, n, v.name)))
}

// addDisk gives a node a disk, and returns the seconds until it is UpToDate.
func (c cluster) addDisk(ctx context.Context, t *testing.T, v sparseVolume, n *vm.Node) float64 {
	t.Helper()
	start := time.Now()
	c.runCLI(ctx, t, "resource", "create", n.Name(), v.name, "--storage-pool", pool)
	return c.awaitSynced(ctx, t, v, n, start)
}

func (c cluster) awaitSynced(ctx context.Context, t *testing.T, v sparseVolume, n *vm.Node, start time.Time) float64 {
	t.Helper()
	_, err := n.Run(ctx, "timeout", "200", "sh", "-c",
		"until drbdsetup status "+v.name+" 2>&1 | grep -q ' disk:UpToDate'; do sleep 0.5; done")
	seconds := time.Since(start).Seconds()
	t.Logf("%s on %s: %.0f s\n%s", v.name, n.Name(), seconds,
		mustShell(ctx, t, n, "dmesg | grep 'drbd "+v.name+"/.*\\(rule=\\|Began resync\\|Resync done\\)' | tail"))
	if err != nil {
		t.Fatalf("the disk is not UpToDate: %v\n%s", err, mustShell(ctx, t, n, "drbdsetup status; dmesg | tail -40"))
	}
	return seconds
}

// checkCopy compares the data and the allocation of two disks.
func (v sparseVolume) checkCopy(ctx context.Context, t *testing.T, source, target *vm.Node) {
	t.Helper()
	disk, allocation := "/dev/vg/"+v.name+"_00000", "dmsetup status vg-"+v.name+"_00000 | cut -d' ' -f4"
	if got, want := v.checksum(ctx, t, target, disk), v.checksum(ctx, t, source, disk); got != want {
		t.Errorf("%s on %s has the checksum %s, want %s", v.name, target.Name(), got, want)
	}
	ratio := number(ctx, t, target, allocation) / number(ctx, t, source, allocation)
	if t.Logf("%s on %s allocates %.2f times as much as its source", v.name, target.Name(), ratio); ratio > 1.1 {
		t.Error("the new replica is larger than its source")
	}
}

// removeSparse also purges the trash, because the bitmaps of two large volumes leave little memory and space.
func (c cluster) removeSparse(ctx context.Context, t *testing.T, v sparseVolume) {
	t.Helper()
	c.runCLI(ctx, t, "resource-definition", "delete", v.name)
	c.runCLI(ctx, t, "trash", "purge", "--yes", v.name)
}

// day0Sync compares the time for a new replica of a small and a large thin volume with the same data.
func day0Sync(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n1, n2 := bringUpOvercommitted(ctx, t, l), l.Node(1), l.Node(2)
	small, large := sparseVolume{"small", 1 << 10}, sparseVolume{"large", 1 << 20}
	c.createSparse(ctx, t, small, "n1")
	reference := c.addDisk(ctx, t, small, n2)
	small.checkCopy(ctx, t, n1, n2)
	c.removeSparse(ctx, t, small)

	c.createSparse(ctx, t, large, "n1")
	c.runCLI(ctx, t, "snapshot", "create", large.name, "filled")
	speed.AtMost(t, "1 TiB relative to 1 GiB", c.addDisk(ctx, t, large, n2)/reference, 2)
	large.checkCopy(ctx, t, n1, n2)
	want := large.checksum(ctx, t, n1, "/dev/vg/large_00000")
	c.runCLI(ctx, t, "resource", "delete", "n2", large.name)

	restored := sparseVolume{"restored", large.sizeMiB}
	c.runCLI(ctx, t, "resource-definition", "create", restored.name)
	for _, object := range []string{"volume-definition", "resource"} {
		c.runCLI(ctx, t, "snapshot", object, "restore", "--from-resource", large.name, "--from-snapshot", "filled",
			"--to-resource", restored.name)
	}
	speed.AtMost(t, "restored 1 TiB relative to 1 GiB", c.addDisk(ctx, t, restored, n2)/reference, 2)
	restored.checkCopy(ctx, t, n1, n2)
	if got := restored.checksum(ctx, t, n2, "/dev/vg/restored_00000"); got != want {
		t.Errorf("the restored volume has the checksum %s, want %s", got, want)
	}
	c.runCLI(ctx, t, "resource", "delete", "n2", restored.name) // Compare would read all of it
}

// addDiskWithFaults creates a volume on n1 and n2, and gives n3 a disk under a writer, with power cuts of n2 and n3. It
// returns the seconds from the return of n3 until its disk is UpToDate.
func (c cluster) addDiskWithFaults(ctx context.Context, t *testing.T, v sparseVolume) float64 {
	t.Helper()
	n1, n2, n3 := c.lab.Node(1), c.lab.Node(2), c.lab.Node(3)
	restart := func(n *vm.Node) {
		n.PowerOff()
		noError(t, n.PowerOn(ctx))
		noError(t, n.StartSatellite(ctx))
	}
	c.createEmpty(ctx, t, v, "n1", "n2")
	c.fill(ctx, t, v, n1)
	restart(n2) // its day-0 bitmap may not have the last writes yet
	c.awaitDisks(ctx, t, v.name, upToDate, upToDate, diskless)
	device := c.device(ctx, t, n1, v.name)

	// The writer uses other blocks of each piece than the first 8 MiB, and never writes one twice.
	mustShell(ctx, t, n1, fmt.Sprint("piece=", v.sizeMiB/32*16)+`; rm -f /run/stopped; touch /run/write
(exec 3<>`+device+`; i=0; while [ -e /run/write ]; do
	dd if=/dev/urandom bs=64k count=1 seek=$((i%32*piece+128+i/32)) oflag=direct of=`+device+` || touch /run/failed
	i=$((i+1)); sleep 0.5
done; touch /run/stopped) >/dev/null 2>&1 </dev/null &`)
	c.runCLI(ctx, t, "resource-definition", "drbd-options", v.name, "--c-max-rate", "16M") // time to cut the power
	c.runCLI(ctx, t, "resource", "toggle-disk", "n3", v.name, "--storage-pool", pool)
	mustShell(ctx, t, n3,
		`timeout 200 bash -c 'until drbdsetup status 2>&1 | grep -q "done:[4-9][0-9]"; do sleep 0.2; done'`)
	restart(n3)
	seconds := c.awaitSynced(ctx, t, v, n3, time.Now())
	mustShell(ctx, t, n1, "rm /run/write; until [ -e /run/stopped ]; do sleep 0.1; done; [ ! -e /run/failed ]")
	c.awaitDisks(ctx, t, v.name, upToDate, upToDate, upToDate)
	v.checkCopy(ctx, t, n1, n3)
	written := v.forPieces("dd bs=1M count=2 skip=$((at+8)) iflag=direct status=none if=/dev/vg/"+v.name+"_00000") +
		" | cksum"
	if got, want := mustShell(ctx, t, n3, written), mustShell(ctx, t, n1, written); got != want {
		t.Errorf("the blocks of the writer have the checksum %s, want %s", got, want)
	}
	return seconds
}

// day0SyncFaults hands the data of a large thin volume from disk to disk, so that a block that any of their day-0
// bitmaps has missed is lost. A full sync would exceed the time limit.
func day0SyncFaults(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n1, n2, n3 := bringUpOvercommitted(ctx, t, l), l.Node(1), l.Node(2), l.Node(3)
	small, v := sparseVolume{"small", 1 << 10}, sparseVolume{"vol", 1 << 20}
	reference := c.addDiskWithFaults(ctx, t, small)
	c.removeSparse(ctx, t, small)
	speed.AtMost(t, "1 TiB relative to 1 GiB, with faults", c.addDiskWithFaults(ctx, t, v)/reference, 2)

	want := v.checksum(ctx, t, n1, "/dev/vg/vol_00000")
	for _, n := range []*vm.Node{n1, n2} {
		// A source that joins a running sync can keep stale marks, which a scrub has to clear first.
		c.await(ctx, t, "the removal of the disk on "+n.Name(), func() (bool, string) {
			out, err := c.client(ctx, "resource", "toggle-disk", n.Name(), v.name, "--diskless")
			return err == nil, out
		})
	}
	// This also waits until n3 has applied the removals. A disk that returns before that gets a full sync.
	c.runCLI(ctx, t, "resource-definition", "drbd-options", v.name, "--unset-c-max-rate")
	start := time.Now()
	c.runCLI(ctx, t, "resource", "toggle-disk", "n2", v.name, "--storage-pool", pool)
	c.awaitSynced(ctx, t, v, n2, start)
	v.checkCopy(ctx, t, n3, n2)
	if got := v.checksum(ctx, t, n2, "/dev/vg/vol_00000"); got != want {
		t.Errorf("the last disk has the checksum %s, want %s", got, want)
	}
	c.removeSparse(ctx, t, v) // Compare would read all of it
}

// day0UnusedPowerCut adds a disk from a source that has lost power after the last write, and whose day-0 bitmap has
// lost all its marks. A full sync would exceed the time limit.
func day0UnusedPowerCut(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n1, n2 := bringUpOvercommitted(ctx, t, l), l.Node(1), l.Node(2)
	v := sparseVolume{"vol", 1 << 20}
	c.createEmpty(ctx, t, v, "n2")
	c.fill(ctx, t, v, n2)
	want := v.checksum(ctx, t, n2, c.device(ctx, t, n2, v.name))
	mustShell(ctx, t, n2, "sync /dev/vg/vol_00000")
	n2.PowerOff()
	noError(t, n2.PowerOn(ctx))
	mustShell(ctx, t, n2, `lvchange -qq -ay -K vg/vol_00000
dump=$(drbdmeta --force 1000 v09 /dev/vg/vol_00000 internal dump-md 2>/dev/null)
start=$(awk '/ bm_offset/ {print $3}' <<<"$dump") end=$(awk '/ al_offset/ {print $3}' <<<"$dump")
blkdiscard -f -z -o $start -l $((end - start)) /dev/vg/vol_00000`)
	noError(t, n2.StartSatellite(ctx))
	c.awaitDisks(ctx, t, v.name, "", upToDate)
	c.awaitOnline(ctx, t)
	c.addDisk(ctx, t, v, n1)
	if got := v.checksum(ctx, t, n1, "/dev/vg/vol_00000"); got != want {
		t.Errorf("the new disk has the checksum %s, want %s", got, want)
	}
	c.removeSparse(ctx, t, v) // Compare would read all of it
}

// day0StaleSlot adds a disk from a source that was inactive while that node lost its previous disk. DRBD then takes
// the almost empty bitmap of the previous disk for the day-0 bitmap.
func day0StaleSlot(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n2 := bringUpReplicated(ctx, t, l), l.Node(2)
	want := c.spawnFilled(ctx, t, threeReplicaGroup, "vol")
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "64M") // less than half is allocated
	c.runCLI(ctx, t, "resource", "deactivate", "n2", "vol")
	c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--diskless")
	c.runCLI(ctx, t, "resource", "activate", "n2", "vol")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
	if !strings.Contains(n2.DaemonLog(ctx, vm.BinarySatellite, 1000), "withdraw the unreliable day-0 bitmap") {
		t.Error("n2 still offers its day-0 bitmap")
	}
	c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.checkBackingDevices(ctx, t, map[string]string{"vol": want}, 3)
}

// grownWhileDown leaves the disk with the newer data as a power cut during a resize does: its device has grown, and its
// metadata is still at the former end. drbdmeta then misplaces the out-of-sync marks.
func grownWhileDown(ctx context.Context, t *testing.T, l *vm.Lab) {
	c, n1, n2 := bringUpOvercommitted(ctx, t, l), l.Node(1), l.Node(2)
	v := sparseVolume{"vol", 1 << 9}
	c.createEmpty(ctx, t, v, "n1", "n2")
	c.awaitDisks(ctx, t, v.name, upToDate, upToDate)
	for _, n := range l.Nodes() {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	}
	mustShell(ctx, t, n2, "drbdsetup down vol")
	c.fill(ctx, t, v, n1)
	mustShell(ctx, t, n1, "drbdsetup down vol; lvextend -qq -L 2G vg/vol_00000")
	for _, n := range l.Nodes() {
		noError(t, n.StartSatellite(ctx))
	}
	c.awaitDisks(ctx, t, v.name, upToDate, upToDate)
	const disk = "/dev/vg/vol_00000"
	if got, want := v.checksum(ctx, t, n2, disk), v.checksum(ctx, t, n1, disk); got != want {
		t.Errorf("the disk that was behind has the checksum %s, want %s", got, want)
	}
}
