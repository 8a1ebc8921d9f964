package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// volumeAddedInUse adds a volume to a resource that is in use. The volume must be UpToDate on all diskful
// replicas and usable immediately, even if the resource is used on a diskless node.
func volumeAddedInUse(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource", "create", "n1", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n3", "vol", "--drbd-diskless")
	for number, user := range []int{3, 2} {
		c.awaitAllDisks(ctx, t, "vol", number+1, upToDate, upToDate, diskless)
		c.startLoad(ctx, t, l.Node(user), "vol")
		c.runCLI(ctx, t, "volume-definition", "create", "vol", "20M")
		dev := c.lastDevice(ctx, t, l.Node(user), "vol")
		want := overwrite(ctx, t, l.Node(user), dev)
		c.stopLoad(ctx, t, l.Node(user))
		c.awaitUnused(ctx, t, "vol")
		c.verifyLoad(ctx, t, l.Node(1), "vol")
		if got := deviceChecksum(ctx, t, l.Node(1), c.lastDevice(ctx, t, l.Node(1), "vol")); got != want {
			t.Errorf("node 1 reads %s, node %d wrote %s", got, user, want)
		}
	}
}

// volumeAddedWhileIsolated checks that adding a volume is rejected while the diskless node that uses the
// resource reaches no disk, since the node could otherwise not reconnect. After it has reconnected, the
// volume can be added and used there.
func volumeAddedWhileIsolated(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n3", "vol", "--drbd-diskless")
	c.awaitDisks(ctx, t, "vol", "", upToDate, diskless)
	user := l.Node(3)
	mustShell(ctx, t, user,
		"setsid sleep infinity <>"+c.device(ctx, t, user, "vol")+" >/dev/null 2>&1 & echo $! >/run/holder")
	noError(t, l.Partition(ctx, 2, 3))
	c.await(ctx, t, "the connection reported as lost by both nodes", func() (bool, string) {
		out := c.runCLI(ctx, t, "--no-color", "resource", "list-volumes")
		return strings.Contains(out, "n2: Off") && strings.Contains(out, "n3: Off"), out
	})
	add := func() (string, error) {
		return l.Node(1).Run(ctx, vm.BinaryClient, "volume-definition", "create", "vol", "20M")
	}
	if out, err := add(); err == nil {
		t.Fatalf("the volume was added: %s", out)
	}
	noError(t, l.Heal(ctx))
	c.await(ctx, t, "the new volume to be accepted", func() (bool, string) {
		out, err := add()
		return err == nil, fmt.Sprint(out, err)
	})
	c.awaitAllDisks(ctx, t, "vol", 2, "", upToDate, diskless)
	c.await(ctx, t, "both volumes of the peer to be UpToDate", func() (bool, string) {
		out, _ := user.Shell(ctx, "drbdsetup status vol")
		return strings.Count(out, "peer-disk:"+upToDate) == 2, out
	})
	want := overwrite(ctx, t, user, c.lastDevice(ctx, t, user, "vol"))
	mustShell(ctx, t, user, "kill $(cat /run/holder)")
	c.awaitUnused(ctx, t, "vol")
	if got := deviceChecksum(ctx, t, l.Node(2), c.lastDevice(ctx, t, l.Node(2), "vol")); got != want {
		t.Errorf("node 2 reads %s, node 3 wrote %s", got, want)
	}
}

// awaitAllDisks waits until each node has the given number of volumes, all in the disk state that want lists
// for that node.
func (c cluster) awaitAllDisks(ctx context.Context, t *testing.T, resource string, volumes int, want ...string) {
	t.Helper()
	c.await(ctx, t, fmt.Sprintf("%d volumes of %s with the disks %q", volumes, resource, want), func() (bool, string) {
		got := make([]string, len(want))
		for i, n := range c.lab.Nodes()[:len(want)] {
			r := c.drbdStatus(ctx, t, n)[resource]
			for _, d := range r.Devices {
				matchesSoFar := got[i] == "" || got[i] == want[i]
				if len(r.Devices) == volumes && d.Disk == want[i] && matchesSoFar {
					got[i] = want[i]
				} else {
					got[i] = fmt.Sprint(r.Devices)
				}
			}
		}
		return slices.Equal(got, want), fmt.Sprintf("%q", got)
	})
}

// lastDevice returns the device path of the most recently added volume of a resource.
func (c cluster) lastDevice(ctx context.Context, t *testing.T, n *vm.Node, resource string) string {
	t.Helper()
	r := c.drbdStatus(ctx, t, n)[resource]
	if len(r.Devices) == 0 {
		t.Fatalf("%s has no device of %s", n.Name(), resource)
	}
	return fmt.Sprintf("/dev/drbd%d", r.Devices[len(r.Devices)-1].Minor)
}

// staleReplicaAlone starts the stale one of two replicas while the other is offline, so that DRBD reports it
// as UpToDate. As long as it is not written to, both must have the newer data after they reconnect.
func staleReplicaAlone(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	c.runCLI(ctx, t, "resource-definition", "create", "vol")
	c.runCLI(ctx, t, "resource-definition", "set-property", "vol", "DrbdOptions/auto-add-quorum-tiebreaker", "False")
	c.runCLI(ctx, t, "volume-definition", "create", "vol", "40M")
	c.runCLI(ctx, t, "resource", "create", "n2", "vol", "--storage-pool", pool)
	c.runCLI(ctx, t, "resource", "create", "n3", "vol", "--storage-pool", pool)
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	l.Node(3).PowerOff()
	dev := c.device(ctx, t, l.Node(2), "vol")
	want := overwrite(ctx, t, l.Node(2), dev)
	l.Node(2).PowerOff()
	noError(t, l.Node(3).PowerOn(ctx))
	noError(t, l.Node(3).StartSatellite(ctx))
	c.await(ctx, t, "the stale replica to be UpToDate", func() (bool, string) {
		r, ok := c.drbdStatus(ctx, t, l.Node(3))["vol"]
		return ok && len(r.Devices) == 1 && r.Devices[0].Disk == upToDate, fmt.Sprint(r)
	})
	noError(t, l.Node(2).PowerOn(ctx))
	noError(t, l.Node(2).StartSatellite(ctx))
	c.awaitOnline(ctx, t)
	c.awaitDisks(ctx, t, "vol", "", upToDate, upToDate)
	c.checkData(ctx, t, want, 2, 3)
}

// overwrite fills the first 16 MiB of a device with random data and returns their checksum.
func overwrite(ctx context.Context, t *testing.T, n *vm.Node, dev string) string {
	mustShell(ctx, t, n, "dd if=/dev/urandom of="+dev+" bs=1M count=16 oflag=direct conv=fsync status=none")
	return deviceChecksum(ctx, t, n, dev)
}

// deviceChecksum returns the checksum of the first 16 MiB of a device.
func deviceChecksum(ctx context.Context, t *testing.T, n *vm.Node, dev string) string {
	return mustShell(ctx, t, n, "head -c 16M "+dev+" | sha256sum")
}
