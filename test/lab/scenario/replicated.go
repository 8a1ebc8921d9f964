package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// The resource groups for DRBD volumes: replicas has three replicas and pair has two.
const (
	threeReplicaGroup = "replicas"
	twoReplicaGroup   = "pair"
)

// bringUpReplicated starts Holdfast and creates the resource groups for DRBD volumes.
func bringUpReplicated(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := bringUp(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "create", threeReplicaGroup, "--place-count", "3", "--storage-pool", pool)
	c.runCLI(ctx, t, "volume-group", "create", threeReplicaGroup)
	c.runCLI(ctx, t, "resource-group", "create", twoReplicaGroup, "--place-count", "2", "--storage-pool", pool)
	c.runCLI(ctx, t, "volume-group", "create", twoReplicaGroup)
	return c
}

// addNeighbors adds resources that experience the scenario's faults along with the resource under test, to
// reveal interference between resources. Compare verifies them at the end.
func (c cluster) addNeighbors(ctx context.Context, t *testing.T) {
	t.Helper()
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "neighbor1", "8M")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "neighbor2", "8M")
}

// threeReplicas creates the resource "vol" with a diskful replica on each node, and its neighbors.
func threeReplicas(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := threeReplicasAlone(ctx, t, l)
	c.addNeighbors(ctx, t)
	return c
}

// threeReplicasAlone is threeReplicas without neighbors.
func threeReplicasAlone(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "40M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	return c
}

// checkData checks that the given nodes read the checksum want from the resource "vol".
func (c cluster) checkData(ctx context.Context, t *testing.T, want string, nodes ...int) {
	t.Helper()
	for _, n := range nodes {
		if got := deviceChecksum(ctx, t, c.lab.Node(n), c.device(ctx, t, c.lab.Node(n), "vol")); got != want {
			t.Errorf("node %d reads %s, want %s", n, got, want)
		}
	}
}

// checkWriteFails checks that a node with stale data cannot write.
func checkWriteFails(ctx context.Context, t *testing.T, n *vm.Node, dev string) {
	t.Helper()
	if out, err := n.Shell(ctx, "dd if=/dev/zero of="+dev+" bs=64k count=1 oflag=direct status=none"); err == nil {
		t.Errorf("a node with stale data could write: %s\n%s",
			out, mustRun(ctx, t, n, "drbdsetup", "status", "vol", "--verbose"))
	}
}

// twoReplicasAndClient creates the resource "vol" with diskful replicas on n2 and n3 and a diskless replica
// on n1.
func twoReplicasAndClient(ctx context.Context, t *testing.T, l *vm.Lab) cluster {
	t.Helper()
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n3", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--drbd-diskless")
	c.awaitDisks(ctx, t, "vol", diskless, upToDate, upToDate)
	c.awaitListed(ctx, t, "vol", 2)
	c.addNeighbors(ctx, t)
	return c
}

// awaitListed waits until the CLI lists count replicas as UpToDate.
func (c cluster) awaitListed(ctx context.Context, t *testing.T, resource string, count int) {
	t.Helper()
	c.await(ctx, t, "the replicas to be listed as UpToDate", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list", "-r", resource)
		return strings.Count(out, upToDate) == count, out
	})
}

// setRoute enables or drops all packets from one node to another.
func setRoute(ctx context.Context, t *testing.T, from, to *vm.Node, on bool) {
	t.Helper()
	verb := "add"
	if on {
		verb = "del"
	}
	mustRun(ctx, t, from, "ip", "route", verb, "blackhole", to.Addr(vm.NetA)+"/32")
}

// kernelResource is a resource as reported by drbdsetup, independently of Holdfast.
type kernelResource struct {
	Name    string `json:"name"`
	Role    string `json:"role"`
	Devices []struct {
		Minor int    `json:"minor"`
		Disk  string `json:"disk-state"`
	} `json:"devices"`
	Connections []struct {
		State string `json:"connection-state"`
	} `json:"connections"`
}

func (c cluster) drbdStatus(ctx context.Context, t *testing.T, n *vm.Node) map[string]kernelResource {
	t.Helper()
	var list []kernelResource
	out := mustRun(ctx, t, n, "drbdsetup", "status", "--json")
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		t.Fatalf("drbdsetup status on %s: %v: %s", n.Name(), err, out)
	}
	all := map[string]kernelResource{}
	for _, r := range list {
		all[r.Name] = r
	}
	return all
}

// awaitDisks waits until DRBD reports the given disk states for a resource, one per node. An empty string
// means that the node does not have the resource.
func (c cluster) awaitDisks(ctx context.Context, t *testing.T, resource string, want ...string) {
	t.Helper()
	c.await(ctx, t, fmt.Sprintf("%s with the disks %q", resource, want), func() (bool, string) {
		var got []string
		for _, n := range c.lab.Nodes()[:len(want)] {
			got = append(got, c.drbdStatus(ctx, t, n)[resource].disk())
		}
		return slices.Equal(got, want), fmt.Sprintf("%q", got)
	})
}

// disk returns the disk state of the first volume, followed by the state of each connection that is not
// Connected. It returns "" if the resource does not exist.
func (r kernelResource) disk() string {
	if r.Name == "" {
		return ""
	}
	state := "none"
	if len(r.Devices) > 0 {
		state = r.Devices[0].Disk
	}
	for _, l := range r.Connections {
		if l.State != "Connected" {
			state += " " + l.State
		}
	}
	return state
}

// device returns the device path of a resource's first volume.
func (c cluster) device(ctx context.Context, t *testing.T, n *vm.Node, resource string) string {
	t.Helper()
	r, ok := c.drbdStatus(ctx, t, n)[resource]
	if !ok || len(r.Devices) == 0 {
		t.Fatalf("%s has no device of %s", n.Name(), resource)
	}
	return fmt.Sprintf("/dev/drbd%d", r.Devices[0].Minor)
}

const (
	upToDate = "UpToDate"
	diskless = "Diskless"
)

// failover checks that data written on one node can be read on another after the first loses power, and that
// the first resyncs when it returns.
func failover(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	dev := c.device(ctx, t, l.Node(2), "vol")
	sum := mustShell(ctx, t, l.Node(2), "mkfs.ext4 -q "+dev+" && mount "+dev+` /mnt
dd if=/dev/urandom of=/mnt/data bs=1M count=20 conv=fsync status=none
sha256sum </mnt/data`)
	l.Node(2).PowerOff()
	got := mustShell(ctx, t, l.Node(3), `
for i in $(seq 600); do mount `+c.device(ctx, t, l.Node(3), "vol")+` /mnt 2>/run/why && break; sleep 0.1; done
mountpoint -q /mnt || { cat /run/why; drbdadm status vol; exit 1; } >&2
sha256sum </mnt/data
dd if=/dev/urandom of=/mnt/more bs=1M count=20 conv=fsync status=none`)
	if got != sum {
		t.Errorf("node 3 reads %s, node 2 wrote %s", got, sum)
	}
	noError(t, l.Node(2).PowerOn(ctx))
	noError(t, l.Node(2).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	more := mustShell(ctx, t, l.Node(3), "sha256sum </mnt/more; umount /mnt")
	if got := mustShell(ctx, t, l.Node(2), "mount "+dev+" /mnt; sha256sum </mnt/more; umount /mnt"); got != more {
		t.Errorf("after the resync node 2 reads %s, node 3 wrote %s", got, more)
	}
	c.awaitUnused(ctx, t, "vol")
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitDisks(ctx, t, "vol", "", "", "")
	c.awaitVolumes(ctx, t, nil)
}

// awaitUnused waits until the controller reports a resource as unused on all nodes.
func (c cluster) awaitUnused(ctx context.Context, t *testing.T, resource string) {
	t.Helper()
	c.await(ctx, t, resource+" unused", func() (bool, string) {
		out := c.runCLI(ctx, t, "-m", "--output-version", "v1", "resource", "list", "-r", resource)
		var replicas []struct {
			State struct {
				InUse *bool `json:"in_use"`
			} `json:"state"`
		}
		if err := decodeList(out, &replicas); err != nil {
			return false, err.Error()
		}
		for _, r := range replicas {
			if r.State.InUse == nil || *r.State.InUse {
				return false, out
			}
		}
		return len(replicas) > 0, out
	})
}

// quorumLost checks that an isolated Primary cannot write, and can write again after it reconnects.
func quorumLost(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "set-property", threeReplicaGroup,
		"DrbdOptions/Resource/on-no-quorum", "io-error")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "64M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	dev := c.device(ctx, t, l.Node(3), "vol")
	write := "dd if=/dev/zero of=" + dev + " bs=64k count=1 oflag=direct status=none"
	mustShell(ctx, t, l.Node(3), write)
	noError(t, l.Isolate(ctx, 3))
	c.await(ctx, t, "the isolated node to lose quorum", func() (bool, string) {
		out, _ := l.Node(3).Shell(ctx, "drbdsetup status vol --verbose")
		return strings.Contains(out, "quorum:no"), out
	})
	if out, err := l.Node(3).Shell(ctx, write); err == nil {
		t.Errorf("a node without quorum could write: %s", out)
	}
	mustShell(ctx, t, l.Node(2), write)
	noError(t, l.Heal(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	mustShell(ctx, t, l.Node(3), write)
}

// loadScript writes files to a mounted volume until /run/load is removed. It records the longest pause between two
// writes since /run/load-reset was created.
const loadScript = `
cat >/run/load.sh <<'END'
i=0; last=$(date +%s%N); longest=0
while [ -e /run/load ]; do
	i=$((i+1))
	[ -e /run/load-reset ] && { rm /run/load-reset; longest=0; }
	dd if=/dev/urandom of=/mnt/f$((i%8)) bs=64k count=4 conv=fsync status=none || { echo failed >/run/load-failed; exit 1; }
	now=$(date +%s%N); pause=$(( (now-last)/1000000 )); last=$now
	[ $pause -gt $longest ] && longest=$pause
	echo $i $longest >/run/load-count.new; mv /run/load-count.new /run/load-count
done
(cd /mnt && sha256sum f? >sums && sync)
END
rm -f /run/load-failed; touch /run/load; echo 0 0 >/run/load-count
setsid bash /run/load.sh >/run/load.log 2>&1 </dev/null &
echo $! >/run/load.pid`

// stopLoadScript stops the load and fails if any write has failed.
const stopLoadScript = `
rm -f /run/load
while kill -0 $(cat /run/load.pid) 2>/dev/null; do sleep 0.1; done
[ ! -e /run/load-failed ] || { cat /run/load.log >&2; exit 1; }
read writes pause </run/load-count; echo "$writes writes, longest pause $pause ms"
`

// startLoad creates and mounts a file system on a node and starts writing to it.
func (c cluster) startLoad(ctx context.Context, t *testing.T, n *vm.Node, resource string) {
	t.Helper()
	dev := c.device(ctx, t, n, resource)
	mustShell(ctx, t, n, "mkfs.ext4 -q "+dev+" && mount "+dev+" /mnt"+loadScript)
	c.awaitWrites(ctx, t, n)
}

// awaitWrites waits for new writes to complete, which shows that I/O is not blocked.
func (c cluster) awaitWrites(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	mustShell(ctx, t, n, `
read from pause </run/load-count
for i in $(seq 600); do
	read now pause </run/load-count || continue
	[ "${now:-0}" -ge $((from+3)) ] && exit 0
	[ -e /run/load-failed ] && break
	sleep 0.1
done
echo "no more writes: $(cat /run/load-count /run/load.log); $(drbdsetup status --verbose)" >&2; exit 1`)
}

// stopLoad stops the load and unmounts the file system.
func (c cluster) stopLoad(ctx context.Context, t *testing.T, n *vm.Node) {
	t.Helper()
	out := mustShell(ctx, t, n, stopLoadScript+"umount /mnt")
	t.Logf("load on %s: %s", n.Name(), out)
}

// verifyLoad checks the files that the load has written against their checksums.
func (c cluster) verifyLoad(ctx context.Context, t *testing.T, n *vm.Node, resource string) {
	t.Helper()
	dev := c.device(ctx, t, n, resource)
	mustShell(ctx, t, n,
		"mount -o ro "+dev+" /mnt && (cd /mnt && sha256sum --quiet -c sums); r=$?; umount /mnt; exit $r")
}

// toggleMigrate adds, removes, toggles and migrates replicas during writes, and checks the data afterward.
func toggleMigrate(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "100M")
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, "")
	c.startLoad(ctx, t, l.Node(1), "vol")
	step := func(what string, want ...string) {
		t.Helper()
		c.runCLI(ctx, t, strings.Fields(what)...)
		c.awaitDisks(ctx, t, "vol", want...)
		c.awaitWrites(ctx, t, l.Node(1))
	}
	step("resource create n3 vol --drbd-diskless", upToDate, upToDate, diskless)
	step("resource toggle-disk n3 vol --storage-pool "+pool, upToDate, upToDate, upToDate)
	step("resource toggle-disk n2 vol --diskless", upToDate, diskless, upToDate)
	step("resource delete n2 vol", upToDate, "", upToDate)
	step("resource create n2 vol --drbd-diskless", upToDate, diskless, upToDate)
	step("resource toggle-disk n2 vol --storage-pool "+pool+" --migrate-from n3", upToDate, upToDate, "")
	c.stopLoad(ctx, t, l.Node(1))
	c.verifyLoad(ctx, t, l.Node(1), "vol")
	c.verifyLoad(ctx, t, l.Node(2), "vol")
	c.awaitUnused(ctx, t, "vol")
	c.runCLI(ctx, t, "resource-definition", "delete", "vol")
	c.awaitVolumes(ctx, t, nil)
}

// toggleRepeatedly attaches a disk repeatedly while its peers are connected. It must become UpToDate each
// time, even if DRBD loses a peer's reply. Meanwhile n1 opens and closes the device, because a promotion or
// demotion during such a stall blocks all cluster-wide state changes.
func toggleRepeatedly(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "false")
	c.runCLI(ctx, t, "resource-group", "spawn-resources", twoReplicaGroup, "vol", "40M")
	c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "true")
	c.runCLI(ctx, t, "resource", "make-available", "n3", "vol", "--diskful")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	mustShell(ctx, t, l.Node(1), "touch /run/open; setsid bash -c 'while [ -e /run/open ]; do sleep 0.1 3<>"+
		c.device(ctx, t, l.Node(1), "vol")+"; sleep 0.1; done' >/dev/null 2>&1 &")
	var longest time.Duration
	for range 20 {
		c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--diskless")
		c.awaitDisks(ctx, t, "vol", upToDate, upToDate, diskless)
		start := time.Now()
		c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--storage-pool", pool)
		c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
		longest = max(longest, time.Since(start))
	}
	mustRun(ctx, t, l.Node(1), "rm", "/run/open")
	stalls := strings.Count(l.Node(3).DaemonLog(ctx, vm.BinarySatellite, 10000), "drbdsetup disconnect")
	t.Logf("%d stalls; the slowest disk was up to date after %s", stalls, longest.Round(100*time.Millisecond))
}

// toggleInUse makes a diskless replica diskful while it is in use and only one other replica has the data. No
// write may fail, even if DRBD loses that peer's reply.
func toggleInUse(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "false")
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n3", "vol", "--diskless")
	c.awaitDisks(ctx, t, "vol", upToDate, "", diskless)
	c.startLoad(ctx, t, l.Node(3), "vol")
	for range 12 {
		c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--storage-pool", pool)
		c.awaitDisks(ctx, t, "vol", upToDate, "", upToDate)
		c.awaitWrites(ctx, t, l.Node(3))
		c.runCLI(ctx, t, "resource", "toggle-disk", "n3", "vol", "--diskless")
		c.awaitDisks(ctx, t, "vol", upToDate, "", diskless)
	}
	c.stopLoad(ctx, t, l.Node(3))
	c.verifyLoad(ctx, t, l.Node(1), "vol")
}

// growUnderLoad resizes a volume during writes.
func growUnderLoad(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(2), "vol")
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "200M")
	dev := c.device(ctx, t, l.Node(2), "vol")
	// The request only waits for a limited time, and emulated VMs are slow.
	c.awaitProgress(ctx, t, "the new size", func() (bool, string) {
		got := mustShell(ctx, t, l.Node(2), "blockdev --getsize64 "+dev)
		return len(got) == len("209715200") && got >= "209715200", got
	})
	c.awaitWrites(ctx, t, l.Node(2))
	mustShell(ctx, t, l.Node(2), "resize2fs "+dev+" 2>/dev/null")
	c.awaitWrites(ctx, t, l.Node(2))
	c.stopLoad(ctx, t, l.Node(2))
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}

// daemonsKilled checks that killing the controller and the satellites does not block writes, and that the
// cluster works after they restart.
func daemonsKilled(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-group", "spawn-resources", threeReplicaGroup, "vol", "100M")
	c.awaitDisks(ctx, t, "vol", upToDate, upToDate, upToDate)
	c.startLoad(ctx, t, l.Node(2), "vol")
	noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
	c.awaitWrites(ctx, t, l.Node(2))
	for _, n := range l.Nodes() {
		noError(t, n.KillDaemon(ctx, vm.BinarySatellite))
	}
	c.awaitWrites(ctx, t, l.Node(2))
	c.startDaemons(ctx, t)
	c.awaitOnline(ctx, t)
	c.awaitWrites(ctx, t, l.Node(2))
	c.runCLI(ctx, t, "volume-definition", "set-size", "vol", "0", "120M")
	c.stopLoad(ctx, t, l.Node(2))
	for _, n := range l.Nodes() {
		c.verifyLoad(ctx, t, n, "vol")
	}
}

// controllerKilled kills the controller at varying points of several workflows. After the client retries the
// unconfirmed request, the result must be the same as without the crash.
func controllerKilled(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	workflows := []struct {
		args []string
		want []string
	}{
		{[]string{"resource-group", "spawn-resources", twoReplicaGroup, "vol", "40M"}, nil},
		{[]string{"volume-definition", "set-size", "vol", "0", "60M"}, nil},
		{[]string{"resource", "make-available", "n3", "vol", "--diskful"}, []string{upToDate, upToDate, upToDate}},
		{[]string{"resource", "toggle-disk", "n3", "vol", "--diskless"}, []string{upToDate, upToDate, diskless}},
		{[]string{"resource-definition", "delete", "vol"}, []string{"", "", ""}},
	}
	const rounds = 10
	for round := range rounds {
		for i, f := range workflows {
			// The first two replicas are those of n1 and n2.
			c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget",
				map[bool]string{true: "false", false: "true"}[i == 0])
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				_, _ = l.Node(1).Run(ctx, append([]string{vm.BinaryClient}, f.args...)...)
			}()
			// Each round interrupts each workflow at a different point.
			mustShell(ctx, t, l.Node(1), fmt.Sprintf("sleep %.1f", float64(1+(3*i+4*round)%10)/10))
			noError(t, l.Node(1).KillDaemon(ctx, vm.BinaryController))
			<-ended
			noError(t, l.StartController(ctx))
			c.awaitOnline(ctx, t)
			c.await(ctx, t, strings.Join(f.args, " ")+" repeated", func() (bool, string) {
				out, err := l.Node(1).Run(ctx, append([]string{vm.BinaryClient}, f.args...)...)
				return err == nil || strings.Contains(out+fmt.Sprint(err), "already exists"), fmt.Sprint(err, out)
			})
			if f.want != nil {
				c.awaitDisks(ctx, t, "vol", f.want...)
			}
		}
		c.awaitVolumes(ctx, t, nil)
	}
}
