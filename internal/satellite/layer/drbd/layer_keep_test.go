package drbd_test

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// becomeDiskless changes the first node's instruction to remove its disk, and returns that node.
func (l *simCluster) becomeDiskless() *simNode {
	n := l.nodes[0]
	n.spec.Diskless, n.spec.Volumes[0].Drop = true, true
	n.spec.DRBD.Nodes[0].Diskless, n.spec.DRBD.MayKeepDisk = true, true
	return n
}

// newClusterWithNewerDataOnN1 returns two nodes that were disconnected, after which the first node was
// written to.
func newClusterWithNewerDataOnN1(t *testing.T) (*simCluster, *simNode) {
	t.Helper()
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	l.net.Cut("n1", "n2")
	n := l.nodes[0]
	if err := n.m.WriteContent(testDevice, simhost.KeyUserData, "newer"); err != nil {
		t.Fatal(err)
	}
	return l, n
}

// A disk that is due for removal is kept while no other node is known to have the data. This also holds after
// a reboot, when the kernel no longer knows the disk.
func TestLayerKeepsLastDiskAcrossReboot(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	l.net.Cut("n1", "n2")
	n := l.becomeDiskless()
	n.m.PowerLoss(-1)
	n.restart()
	n.mustRun("lvchange", "--activate", "y", "vg/web_00000")
	out := n.settle()
	if out.Released[0] || len(out.Waiting) == 0 || len(n.drbd.ResourceNames()) != 1 {
		t.Errorf("the last UpToDate disk was released after a reboot: released %v, waiting %q",
			out.Released, out.Waiting)
	}
	if got := n.drbd.Inspect("web", 0).Disk; got == "Diskless" || got == "" {
		t.Errorf("the disk is %q, so no peer could sync from it", got)
	}
	l.net.HealAll()
	if out = n.settle(); !out.Released[0] || out.Volumes[0].DiskState != "Diskless" {
		t.Errorf("the disk is still kept although the peer has the data: %+v", out)
	}
}

// If the disk is unavailable after the reboot, the node connects to its peers but does not release the disk
// until a peer is known to have its data.
func TestLayerKeepsUnavailableDisk(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	l.net.Cut("n1", "n2")
	n := l.becomeDiskless()
	n.m.PowerLoss(-1)
	n.restart()
	out := n.settle()
	if out.Released[0] || len(out.Waiting) == 0 {
		t.Errorf("a temporarily unavailable disk was released: %+v", out)
	}
	l.net.HealAll()
	if out = n.settle(); out.Released[0] || out.DRBD.Links[0].State != "Connected" {
		t.Errorf("want a connected peer and a kept disk, because the data has not been compared: %+v", out)
	}
	n.mustRun("lvchange", "--activate", "y", "vg/web_00000")
	if out = n.settle(); !out.Released[0] {
		t.Errorf("the disk is still kept although the peer has the data: %+v", out)
	}
}

// A node that has detached its disk must not connect to a peer that was offline at that time. The peer would
// count the node's vote as diskful and continue with stale data.
func TestLayerIsolatesOfflinePeersBeforeDetach(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.settle()
	states := func(out layer.Output) map[string]string {
		byPeer := map[string]string{}
		for _, link := range out.DRBD.Links {
			byPeer[link.Peer] = link.State
		}
		return byPeer
	}
	l.net.Isolate("n3")
	n := l.becomeDiskless()
	n.execute(n.input(false))
	// Immediately afterward, no peer with the data is reachable.
	l.net.Isolate("n2")
	l.net.Heal("n1", "n3")
	for range 2 {
		if out := n.settle(); out.Released[0] || states(out)["node-n3"] != "Connecting" {
			t.Errorf("released %v, connections %v", out.Released, states(out))
		}
	}
	l.net.Cut("n1", "n3")
	l.net.Heal("n1", "n2")
	if out := n.settle(); !out.Released[0] {
		t.Fatalf("the disk is still kept: %+v", out)
	}
	l.net.Isolate("n2")
	l.net.Heal("n1", "n3")
	for range 2 {
		if got := states(n.settle()); got["node-n3"] != "Connecting" {
			t.Errorf("unexpected connections %v", got)
		}
	}
	l.net.HealAll()
	if got := states(n.settle()); got["node-n2"] != "Connected" || got["node-n3"] != "Connecting" {
		t.Errorf("unexpected connections %v", got)
	}
	n.spec.DRBD.MayKeepDisk = false
	l.updateInstructions(func(d *link.DRBD) { d.Nodes[0].Diskless = true })
	if got := states(l.settle()[0]); got["node-n3"] != "Connected" {
		t.Errorf("the node does not connect to a peer that knows of the change: %v", got)
	}
}

// A node with a kept disk still follows changes to its peers: a new peer can sync from it, and a diskless
// peer keeps its access to the data.
func TestLayerServesPeersFromKeptDisk(t *testing.T) {
	l := newSimCluster(t, 4, 3, true)
	last := l.nodes[2]
	nodes := l.spec.Nodes
	// Initially the members are n1, n2 and the diskless n4.
	l.updateInstructions(func(d *link.DRBD) { d.Nodes = []link.DRBDNode{nodes[0], nodes[1], nodes[3]} })
	for _, i := range []int{0, 1, 3, 0, 1, 3} {
		l.nodes[i].settle()
	}
	n := l.becomeDiskless()
	// n2, the other node with the data, is lost, and n3 replaces it.
	l.net.Isolate("n2")
	l.updateInstructions(func(d *link.DRBD) { d.Nodes = []link.DRBDNode{nodes[0], nodes[2], nodes[3]} })
	n.spec.DRBD.Nodes[0].Diskless = true
	last.spec.DRBD.Volumes[0].Start = "full"
	l.net.HoldResync(true)
	for _, i := range []int{0, 2, 3, 0, 2, 3} {
		if out := l.nodes[i].settle(); out.Released[0] && i == 0 {
			t.Fatalf("the last UpToDate disk was released: %+v", out)
		}
	}
	rep := n.settle().DRBD
	if !rep.DiskKept {
		t.Error("the report does not say that the disk is being kept")
	}
	for _, link := range rep.Links {
		if link.State != "Connected" {
			t.Errorf("the connection to %s is %s", link.Peer, link.State)
		}
	}
	if got := l.nodes[3].settle().DRBD.Links; len(got) != 2 || got[0].State != "Connected" ||
		got[0].Volumes[0].Disk != "UpToDate" {
		t.Errorf("the diskless node lost access to the data: %+v", got)
	}
	l.net.HoldResync(false)
	out := n.settle()
	if !out.Released[0] || last.settle().Volumes[0].DiskState != "UpToDate" {
		t.Errorf("the disk is still kept although the new node has the data: %+v", out)
	}
}

// Data that was written while the peer was offline is on a disk that has since failed. The disk's metadata
// shows this, so it is not dropped in favor of the peer's older data. Once the user has repaired the disk,
// its data is synced to the peer before the disk is removed.
func TestLayerKeepsFailedDiskWithNewerData(t *testing.T) {
	l, n := newClusterWithNewerDataOnN1(t)
	n.drbd.FailDisk("web", 0)
	l.becomeDiskless()
	l.net.HealAll()
	n.spec.DRBD.SkipDisk = true
	for _, n := range []*simNode{n, l.nodes[1], n} {
		if out := n.settle(); out.Released[0] {
			t.Fatalf("the disk with the newest data was released: %+v", out)
		}
	}
	// DRBD refuses to expose older data on a node that has seen newer data, and disconnects the two nodes.
	// The user reconnects them once the disk is back.
	n.spec.DRBD.SkipDisk = false
	l.settle()
	n.spec.DRBD.Reconnect, l.nodes[1].spec.DRBD.Reconnect = []int{1}, []int{0}
	out := l.settle()
	if got := l.nodes[1].m.ReadContent(testBackingDevice, simhost.KeyUserData); got != "newer" || !out[0].Released[0] {
		t.Errorf("the peer has %q; released %v", got, out[0].Released)
	}
}

// A failed disk is dropped if the peer has all data, because nothing has to be read from it.
func TestLayerDropsFailedDisk(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	l.nodes[0].drbd.FailDisk("web", 0)
	n := l.becomeDiskless()
	n.spec.DRBD.SkipDisk = true
	if out := n.settle(); !out.Released[0] {
		t.Errorf("the disk is still kept: %+v", out)
	}
}

// A replica that was inactive has neither files nor kernel state that refer to its disk. The disk must still
// be compared with the peers before it is removed.
func TestLayerComparesDiskOfInactiveReplica(t *testing.T) {
	l, n := newClusterWithNewerDataOnN1(t)
	in := n.input(false)
	in.Down, in.EntireResource = true, true
	n.execute(in)
	l.becomeDiskless()
	l.net.HealAll()
	out := l.settle()
	if got := l.nodes[1].m.ReadContent(testBackingDevice, simhost.KeyUserData); got != "newer" || !out[0].Released[0] {
		t.Errorf("the peer has %q; released %v, waiting %q", got, out[0].Released, out[0].Waiting)
	}
}

// A disk that the lower layers can no longer bring up is dropped once a peer has the data. An example is a
// disk whose encryption header was wiped before its deletion was canceled.
func TestLayerDropsDiskAfterLowerLayerFailure(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	l.net.Cut("n1", "n2")
	n := l.becomeDiskless()
	n.m.PowerLoss(-1)
	n.restart()
	runRound := func() layer.Output {
		in := n.input(false)
		if _, out, err := n.plan(in); err != nil || len(out.Goals) == 0 {
			t.Fatalf("requested goals %v, error %v", out.Goals, err)
		}
		in.Goals, in.LowerFailed, in.Lower = layer.Goals{0: layer.GoalKeepDisk}, true, nil
		return n.execute(in)
	}
	runRound()
	if out := runRound(); len(out.Steps) > 0 || len(out.Waiting) == 0 {
		t.Fatalf("the node does not wait for its peers: %+v", out)
	}
	l.net.HealAll()
	runRound()
	if out := n.settle(); !out.Released[0] {
		t.Errorf("the disk is still kept although the peer has the data: %+v", out)
	}
}

// A detached disk is not reattached while no peer is available for comparison. Here, the later writes exist
// only on the failed disk of n2. If n1 reattached its disk, n1 and n3, which was offline, would have quorum
// and serve stale data.
func TestLayerDelaysReattachWithoutUpToDatePeer(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.settle()
	l.net.Isolate("n3")
	n := l.becomeDiskless()
	if out := n.settle(); !out.Released[0] {
		t.Fatalf("the disk is still kept although a peer has all data: %+v", out)
	}
	if err := n.m.WriteContent(testDevice, simhost.KeyUserData, "newer"); err != nil {
		t.Fatal(err)
	}
	l.nodes[1].drbd.FailDisk("web", 0)
	n.spec.Diskless, n.spec.Volumes[0].Drop = false, false
	n.spec.DRBD.Nodes[0].Diskless, n.spec.DRBD.MayKeepDisk = false, false
	for range 2 { // The second time, the third node is back with stale data.
		out := n.settle()
		if got := n.drbd.Inspect("web", 0).Disk; got != "Diskless" || len(out.Waiting) == 0 ||
			!strings.Contains(out.Waiting[0], "repair its disk") {
			t.Errorf("the disk is %q, waiting for %q", got, out.Waiting)
		}
		l.net.HealAll()
	}
	l.nodes[1].mustRun("drbdadm", "adjust", "web")
	l.nodes[2].mustRun("drbdadm", "adjust", "web")
	n.settle()
	if got := n.drbd.Inspect("web", 0); got.Disk != "UpToDate" || got.Data != "newer" {
		t.Errorf("after the peer's disk is back, the state is %+v", got)
	}
}

// If all peers are connected and all of them are Outdated, the detached disk is reattached and compared with
// theirs.
func TestLayerReattachesWhenAllPeersAreOutdated(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	n, other := l.becomeDiskless(), l.nodes[1]
	if out := n.settle(); !out.Released[0] {
		t.Fatalf("the disk is still kept although a peer has all data: %+v", out)
	}
	if err := n.m.WriteContent(testDevice, simhost.KeyUserData, "newer"); err != nil {
		t.Fatal(err)
	}
	l.net.Isolate("n2")
	other.mustRun("drbdsetup", "outdate", "1000")
	n.spec.Diskless, n.spec.Volumes[0].Drop = false, false
	n.spec.DRBD.Nodes[0].Diskless, n.spec.DRBD.MayKeepDisk = false, false
	if out := n.settle(); n.drbd.Inspect("web", 0).Disk != "Diskless" || len(out.Waiting) == 0 {
		t.Fatalf("the disk was attached while the peer is offline: %+v, %+v", n.drbd.Inspect("web", 0), out)
	}
	l.net.HealAll()
	n.settle()
	if got := n.drbd.Inspect("web", 0); got.Disk != "Outdated" ||
		n.m.ReadContent(testBackingDevice, simhost.KeyUserData) != "newer" {
		t.Errorf("the state is %+v, with data %q on the disk",
			got, n.m.ReadContent(testBackingDevice, simhost.KeyUserData))
	}
}

// detachWithRace runs the detach step, calling race between the check of the peers and the detach.
func (n *simNode) detachWithRace(race func()) {
	n.cluster.t.Helper()
	_, out, err := n.plan(n.input(false))
	if err != nil || len(out.Steps) != 1 || !strings.Contains(out.Steps[0].String(), "detach") {
		n.cluster.t.Fatalf("want a single detach step, got %+v, %v", out.Steps, err)
	}
	race()
	if err := provider.Execute(context.Background(), n.process, out.Steps[0].Step); err != nil {
		n.cluster.t.Fatal(err)
	}
}

// detachWhilePeerFails returns two nodes. Just as the first detaches its disk, the second node's disk fails
// and new data is written.
func detachWhilePeerFails(t *testing.T) (n, other *simNode) {
	t.Helper()
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	n, other = l.becomeDiskless(), l.nodes[1]
	n.detachWithRace(func() {
		other.drbd.FailDisk("web", 0)
		if err := n.m.WriteContent(testDevice, simhost.KeyUserData, "newer"); err != nil {
			t.Fatal(err)
		}
	})
	return n, other
}

// A disk that became the last one with the data during its detach is reattached.
func TestLayerReattachesLastDisk(t *testing.T) {
	n, other := detachWhilePeerFails(t)
	if out := n.settle(); out.Released[0] || len(out.Waiting) == 0 {
		t.Fatalf("the last UpToDate disk was released: %+v", out)
	}
	if got := n.drbd.Inspect("web", 0); got.Disk != "UpToDate" || got.Data != "newer" {
		t.Errorf("the state is %+v, so no peer could sync from it", got)
	}
	other.mustRun("drbdadm", "adjust", "web")
	out := n.settle()
	if got := other.m.ReadContent(testBackingDevice, simhost.KeyUserData); got != "newer" || !out.Released[0] {
		t.Errorf("the peer has %q; released %v, waiting for %q", got, out.Released, out.Waiting)
	}
}

// The last disk with the data is also reattached if its removal is canceled in the meantime.
func TestLayerReattachesLastDiskAfterCanceledRemoval(t *testing.T) {
	n, _ := detachWhilePeerFails(t)
	n.spec.Diskless, n.spec.Volumes[0].Drop = false, false
	n.spec.DRBD.Nodes[0].Diskless, n.spec.DRBD.MayKeepDisk = false, false
	n.settle()
	if got := n.drbd.Inspect("web", 0); got.Disk != "UpToDate" || got.Data != "newer" {
		t.Errorf("the state is %+v, so no peer could sync from it", got)
	}
}

// The peers that had all data become unreachable right after the detach. They may receive writes, so the disk
// is neither released nor reattached until the nodes have reconnected.
func TestLayerWaitsForPeersThatWereInSync(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.settle()
	n := l.becomeDiskless()
	n.detachWithRace(func() {})
	l.net.Isolate("n1")
	out := n.settle()
	if out.Released[0] || len(out.Waiting) == 0 || n.drbd.Inspect("web", 0).Disk != "Diskless" {
		t.Errorf("the disk is %q, released %v, waiting for %q",
			n.drbd.Inspect("web", 0).Disk, out.Released, out.Waiting)
	}
	l.net.HealAll()
	if out = n.settle(); !out.Released[0] {
		t.Errorf("the disk is still kept although the peers have the data: %+v", out)
	}
}

// The disk also stays detached after a crash that leaves a resource file listing it again, even if the nodes
// that had all data are no longer peers. The metadata shows that the remaining peers have missed writes. That
// does not make the disk current, because a former peer may have received writes after the detach.
func TestLayerDelaysReattachAfterCrash(t *testing.T) {
	l := newSimCluster(t, 3, 3, true)
	l.settle()
	l.net.Isolate("n3")
	n := l.nodes[0]
	if err := n.m.WriteContent(testDevice, simhost.KeyUserData, "newer"); err != nil {
		t.Fatal(err)
	}
	n.m.Release(testDevice)
	l.becomeDiskless()
	if out := n.settle(); !out.Released[0] {
		t.Fatalf("the disk is still kept although a peer has all data: %+v", out)
	}
	n.spec.Diskless, n.spec.Volumes[0].Drop = false, false
	n.spec.DRBD.Nodes[0].Diskless, n.spec.DRBD.MayKeepDisk = false, false
	_, out, err := n.plan(n.input(false))
	if err != nil || len(out.Steps) == 0 || out.Steps[0].Write == nil {
		t.Fatalf("the first step does not write the resource file: %+v, %v", out.Steps, err)
	}
	if err := provider.Execute(context.Background(), n.process, out.Steps[0].Step); err != nil {
		t.Fatal(err)
	}
	l.net.Isolate("n2")
	nodes := l.spec.Nodes
	l.updateInstructions(func(d *link.DRBD) { d.Nodes = []link.DRBDNode{nodes[0], nodes[2]} })
	if out := n.settle(); n.drbd.Inspect("web", 0).Disk != "Diskless" || len(out.Waiting) == 0 {
		t.Errorf("the disk is %q, waiting for %q", n.drbd.Inspect("web", 0).Disk, out.Waiting)
	}
}
