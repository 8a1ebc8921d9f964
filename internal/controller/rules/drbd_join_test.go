package rules

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// expectJoined checks whether a replica is instructed to replicate with its peers.
func (c *cluster) expectJoined(node string, want bool) {
	c.t.Helper()
	r := c.replica(node)
	instruction := desired.Resource(c.w, r)
	replicating := !instruction.Inactive && len(instruction.DRBD.Nodes) > 1
	if replicating != want ||
		membership.IsJoining(r) == want {
		c.t.Errorf("replica on %s replicates: %v, want %v (joining: %v)",
			node, replicating, want, membership.IsJoining(r))
	}
}

func (c *cluster) setInactive(node string, inactive bool) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		next := *c.replica(node)
		next.Inactive = inactive
		tx.PutResource(&next)
		return nil
	})
}

// A new replica waits until all nodes know about it. Writes on a node that does not know about it would reach
// the other replicas but not the new one, and DRBD would never detect that.
func TestNewReplicaWaitsForAll(t *testing.T) {
	c := disksOn(t, "n0", "n1")
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n2"); return nil })
	c.reportLink("n0", "n1", "Connected")
	c.setOnline("n1", false)
	c.add("n2", model.Diskful)
	c.expectJoined("n2", false)
	c.reportLink("n0", "n1", "Connected")
	c.report("n2", "")
	c.expectJoined("n2", false)
	c.setOnline("n1", true)
	c.expectJoined("n2", false)
	c.reportLink("n1", "n0", "Connected")
	c.expectJoined("n2", true)
	if !c.mayConnect("n0", "n1") || !c.mayConnect("n1", "n2") {
		t.Error("nodes that have applied their instruction are still isolated")
	}
}

// An unreachable node does not block a new replica, but it may still be running. If its DRBD comes back
// before its satellite, no peer connects to it.
func TestNewReplicaWhileNodeOffline(t *testing.T) {
	c := threeDisks(t)
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n3"); return nil })
	c.setOnline("n1", false)
	c.add("n3", model.Diskful)
	if c.mayConnect("n0", "n1") || c.mayConnect("n2", "n1") {
		t.Error("the peers connect to a node that does not know about the new replica")
	}
	for _, pair := range [][2]string{{"n0", "n2"}, {"n2", "n0"}} {
		if n3 := desired.Resource(c.w, c.replica("n3")); !n3.Diskless && !n3.Inactive && len(n3.DRBD.Nodes) > 1 {
			t.Error("the disk replicates before its peers are connected to it, and know about it")
		}
		c.amendReport(pair[0], func(st *model.ResourceStatus) {
			st.DRBD.Links = []link.DRBDLink{{Peer: pair[1], State: "Connected"}, {Peer: "n3", State: "Connected"}}
		})
	}
	c.settle()
	if desired.Resource(c.w, c.replica("n3")).Diskless {
		t.Error("the disk is not created")
	}
	c.setOnline("n1", true)
	if c.mayConnect("n0", "n1") {
		t.Error("the peers connect to a node before it has applied its instruction")
	}
	if !c.mayConnect("n1", "n0") || !c.mayConnect("n1", "n3") {
		t.Error("the node's instruction does not include its peers")
	}
	c.settle()
	for _, n := range []string{"n0", "n2", "n3"} {
		if !c.mayConnect(n, "n1") {
			t.Errorf("%s does not connect to a node that has applied its instruction", n)
		}
	}
}

// reportDiskRetained makes a node report that it is only waiting for its peers to have the data of a disk
// that it should release.
func (c *cluster) reportDiskRetained(node string) {
	c.t.Helper()
	c.amendReport(node, func(st *model.ResourceStatus) {
		st.Progress, st.DRBD = model.ProgressWorking, &link.DRBDReport{DiskKept: true}
	})
}

// A node that comes back and should release its disk waits for a peer to have the data. Its peers are
// isolated from it until it has applied its instruction. They must reconnect before the disk is released, or
// both sides would wait forever.
func TestPeersConnectToRetainedDisk(t *testing.T) {
	c := threeDisks(t)
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n3"); return nil })
	c.setOnline("n1", false)
	c.add("n3", model.Diskful)
	c.must(c.removeDisk("n1"))
	c.settle()
	c.expect("n0=disk, n1=diskless DISK_REMOVING, n2=disk, n3=disk")
	c.expectJoined("n3", true)
	c.setOnline("n1", true)
	if c.mayConnect("n0", "n1") {
		t.Error("the peers connect to a node before it has applied its instruction")
	}
	c.reportDiskRetained("n1")
	for _, n := range []string{"n0", "n2", "n3"} {
		c.report(n, "UpToDate")
		if !c.mayConnect(n, "n1") {
			t.Errorf("%s does not connect to a node that is waiting for it", n)
		}
	}
}

// If all other nodes are offline, a reactivated replica comes up alone. It connects to its peers only once
// all peers that are connected to each other know about it.
func TestActivatedAlone(t *testing.T) {
	c := threeDisks(t)
	c.setInactive("n2", true)
	c.report("n2", "")
	c.settle()
	c.reportLink("n0", "n1", "Connected")
	c.reportLink("n1", "n0", "Connected")
	c.setOnline("n0", false)
	c.setOnline("n1", false)
	c.setInactive("n2", false)
	c.report("n2", "")
	if r := c.replica("n2"); membership.IsJoining(r) || c.mayConnect("n2", "n0") || c.mayConnect("n2", "n1") {
		t.Fatalf("the replica did not come up isolated: %+v", r.DRBD)
	}
	c.report("n2", "UpToDate")
	c.setOnline("n0", true)
	c.reportLink("n0", "n1", "Connected")
	c.report("n2", "UpToDate")
	if !c.mayConnect("n0", "n1") || c.mayConnect("n2", "n0") {
		t.Error("the replica connects although some interconnected peers do not know about it")
	}
	c.setOnline("n1", true)
	c.reportLink("n1", "n0", "Connected")
	c.settle()
	if !c.mayConnect("n2", "n0") || !c.mayConnect("n2", "n1") {
		t.Error("the replica does not connect although its peers know about it")
	}
}

// After a controller restart, a node whose satellite has not finished connecting is not treated as
// unreachable.
func TestUnknownNodeIsNotUnreachable(t *testing.T) {
	c := disksOn(t, "n0", "n1")
	c.do(func(tx *model.Tx) error {
		c.addNode(tx, "n2")
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnConnected})
		return nil
	})
	c.add("n2", model.Diskful)
	c.settle()
	c.expectJoined("n2", false)
	if !c.mayConnect("n0", "n1") {
		t.Error("a node in an unknown state was isolated")
	}
}

// Replicas that are created together know about each other before there is any data. A replica that is added
// later has to wait, even if no data has been reported yet.
func TestFirstReplicasDoNotWait(t *testing.T) {
	c := newCluster(t, 3, 3)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.addDisks("n0", "n1")
	c.expectJoined("n0", true)
	c.expectJoined("n1", true)
	c.add("n2", model.Diskful)
	c.expectJoined("n2", false)
	c.settle()
	c.expectJoined("n2", true)
}

// A diskless replica has no data that could be stale, so it does not wait.
func TestClientDoesNotWait(t *testing.T) {
	c := disksOn(t, "n0", "n1")
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n2"); return nil })
	c.add("n2", model.DRBDDiskless)
	c.expectJoined("n2", true)
}

// A reactivated replica waits like a new one, because its peers have run without it.
func TestActivatedWaitsForAll(t *testing.T) {
	c := threeDisks(t)
	c.setInactive("n2", true)
	c.report("n2", "")
	c.settle()
	c.reportLink("n0", "n1", "Connected")
	c.setOnline("n1", false)
	c.setInactive("n2", false)
	c.reportLink("n0", "n1", "Connected")
	c.expectJoined("n2", false)
	c.setOnline("n1", true)
	c.reportLink("n1", "n0", "Connected")
	c.expectJoined("n2", true)
}

// A new replica waits for replicas that are being deleted or deactivated. They may be in use until they are
// down, and their instructions include no new peers.
func TestNewReplicaWaitsForLeavingReplicas(t *testing.T) {
	for name, takeDown := range map[string]func(c *cluster){
		"deleted":     func(c *cluster) { c.delete("n2") },
		"deactivated": func(c *cluster) { c.setInactive("n2", true) },
	} {
		t.Run(name, func(t *testing.T) {
			c := threeDisks(t)
			c.do(func(tx *model.Tx) error { c.addNode(tx, "n3"); return nil })
			takeDown(c)
			c.amendReport("n2", func(st *model.ResourceStatus) {
				st.Progress = model.ProgressFailed
				st.DRBD = &link.DRBDReport{Role: "Primary"}
			})
			c.add("n3", model.Diskful)
			c.report("n0", "UpToDate")
			c.report("n1", "UpToDate")
			c.expectJoined("n3", false)
			c.report("n2", "")
			c.settle()
			c.expectJoined("n3", true)
		})
	}
}

// withJoiningReplica returns a cluster with connected disks on n0 and n1, and a new diskful replica that is
// waiting to join on n2.
func withJoiningReplica(t *testing.T) *cluster {
	c := disksOn(t, "n0", "n1")
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n2"); return nil })
	c.add("n2", model.Diskful)
	c.report("n2", "")
	c.reportLink("n0", "n1", "Connected")
	return c
}

// If DRBD has not applied the configuration with the new peer, the node does not know about that peer,
// regardless of the satellite's instruction.
func TestNewReplicaWaitsForAppliedConfig(t *testing.T) {
	c := withJoiningReplica(t)
	reportConfig := func(progress model.Progress, applied bool) {
		c.amendReport("n1", func(st *model.ResourceStatus) {
			st.Progress, st.DRBD = progress, &link.DRBDReport{Role: "Secondary", ConfigApplied: applied}
		})
	}
	reportConfig(model.ProgressFailed, false)
	c.expectJoined("n2", false)
	reportConfig(model.ProgressWorking, false)
	c.expectJoined("n2", false)
	// Once the configuration is applied, other pending work or failures do not matter.
	t.Run("works", func(t *testing.T) {
		w := c.w
		reportConfig(model.ProgressWorking, true)
		c.expectJoined("n2", true)
		c.w = w
	})
	reportConfig(model.ProgressFailed, true)
	c.expectJoined("n2", true)
}

// A replica that cannot come up, for example because its storage has a different owner, does not block a new
// replica: it will know about the new peer when it comes up. It counts as up if its peers are connected to
// it.
func TestNewReplicaIgnoresReplicaThatIsDown(t *testing.T) {
	c := withJoiningReplica(t)
	c.amendReport("n1", func(st *model.ResourceStatus) {
		st.Progress, st.DRBD = model.ProgressFailed, &link.DRBDReport{}
	})
	c.expectJoined("n2", false)
	c.reportLink("n0", "n1", "Connecting")
	c.expectJoined("n2", true)
}

// The third disk does not vote until it has joined, so the tiebreaker remains until then.
func TestTiebreakerStaysUntilJoined(t *testing.T) {
	c := newCluster(t, 4, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	before := c.prop(replica.KeyQuorum)
	c.reportLink("n0", "n1", "Connected")
	c.setOnline("n1", false)
	c.add("n3", model.Diskful)
	if got := c.summary(); !strings.Contains(got, "tiebreaker") || c.prop(replica.KeyQuorum) != before {
		t.Errorf("%s, quorum %s", got, c.prop(replica.KeyQuorum))
	}
	c.setOnline("n1", true)
	c.settle()
	if got := c.summary(); strings.Contains(got, "tiebreaker") {
		t.Error(got)
	}
}

// countsDiskVote reports whether a node is instructed to count the vote of a peer's disk.
func (c *cluster) countsDiskVote(node, peer string) bool {
	c.t.Helper()
	nodes := desired.Resource(c.w, c.replica(node)).DRBD.Nodes
	return slices.ContainsFunc(nodes, func(n link.DRBDNode) bool { return n.Name == peer && !n.Diskless })
}

// reportQuorum makes a node report whether it has quorum.
func (c *cluster) reportQuorum(node string, has bool) {
	c.t.Helper()
	c.amendReport(node, func(st *model.ResourceStatus) {
		st.Volumes = []model.VolumeStatus{{
			Number:    0,
			UsableKiB: 1024,
			DiskState: "UpToDate",
			DRBD:      &link.DRBDVolumeReport{MetaReady: true, Quorum: &has},
		}}
	})
}

// A node with stale data must not gain a majority just by connecting to a node that is getting an empty disk.
func TestEmptyDiskWaitsForQuorum(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	reportQuorum := c.reportQuorum
	reportQuorum("n0", false)
	reportQuorum("n1", true)
	c.must(c.addDisk("n2", ""))
	reportQuorum("n0", false)
	reportQuorum("n1", true)
	c.report("n2", "")
	if got := c.summary(); !strings.Contains(got, "DISK_ADD_REQUESTED") {
		t.Errorf("the empty disk's vote gives quorum to stale data: %s", got)
	}
	if c.countsDiskVote("n0", "n2") {
		t.Error("the peers are instructed to count the empty disk's vote")
	}
	reportQuorum("n0", true)
	if !c.countsDiskVote("n0", "n2") {
		t.Error("the disk is hidden from the peers")
	}
	reportQuorum("n0", true)
	reportQuorum("n1", true)
	if got := c.summary(); !strings.Contains(got, "DISK_ADDING") {
		t.Errorf("the disk is not being created: %s", got)
	}
}

// Nodes that know about a new disk count its vote and may never regain quorum without it. The replica
// therefore joins as diskless first, so that its vote is present before it counts.
func TestQuorumLostWhileJoining(t *testing.T) {
	c := disksOn(t, "n0", "n1")
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n2"); return nil })
	n0CountsNewDisk := func() bool { return c.countsDiskVote("n0", "n2") }
	reportQuorumOnPeers := func(has bool) {
		for _, node := range []string{"n0", "n1"} {
			c.reportLink(node, "n2", "Connected")
			c.reportQuorum(node, has)
		}
	}
	c.add("n2", model.Diskful)
	c.expectJoined("n2", false)
	if !n0CountsNewDisk() {
		t.Error("the disk is hidden from the peers")
	}
	reportQuorumOnPeers(false)
	c.expect("n0=disk, n1=disk, n2=diskless DISK_ADD_REQUESTED")
	c.expectJoined("n2", true)
	if n0CountsNewDisk() {
		t.Error("the disk's vote counts before the disk is present")
	}
	c.report("n2", "Diskless")
	reportQuorumOnPeers(false)
	if n0CountsNewDisk() {
		t.Error("the empty disk's vote gives quorum to stale data")
	}
	reportQuorumOnPeers(true)
	if !n0CountsNewDisk() {
		t.Error("the disk is hidden from the peers")
	}
	reportQuorumOnPeers(true)
	c.expect("n0=disk, n1=disk, n2=diskless DISK_ADDING")
}

// A diskless node that connects to both a node with quorum and a node without quorum could read the stale
// data of the latter.
func TestNewReplicaDoesNotBridgePartitions(t *testing.T) {
	c := disksOn(t, "n0", "n1")
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n2"); return nil })
	c.reportQuorum("n0", true)
	c.reportQuorum("n1", false)
	c.add("n2", model.Diskful)
	if c.expectJoined("n2", false); c.countsDiskVote("n0", "n2") || c.countsDiskVote("n1", "n2") {
		t.Error("the peers count the vote of a disk that is not present")
	}
	c.reportQuorum("n0", false)
	if r := c.replica("n2"); r.Toggle != model.ToggleAddRequested || membership.IsDiskVisible(r) {
		t.Errorf("the replica does not join as diskless to give its vote to the nodes without quorum: %v", c.summary())
	}
	c.reportQuorum("n0", true)
	c.reportQuorum("n1", true)
	c.reportLink("n0", "n2", "Connected")
	c.settle()
	c.expect("n0=disk, n1=disk, n2=disk")
}

// addDiskWhileOffline returns a cluster with disks on n0 and n1, in which n2 gets a disk while n1 is offline.
func addDiskWhileOffline(t *testing.T) *cluster {
	c := newCluster(t, 3, 2)
	c.addDisks("n0", "n1")
	c.settle()
	c.setOnline("n1", false)
	c.reportState("n0", "UpToDate", connected("n2"), disconnected("n1"))
	c.must(c.addDisk("n2", ""))
	return c
}

// A node that returns with stale data would count the vote of a disk that is not present yet, and could gain
// quorum for that data.
func TestEmptyDiskIsHiddenFromOfflineNodes(t *testing.T) {
	c := addDiskWhileOffline(t)
	if !c.countsDiskVote("n0", "n2") {
		t.Error("the disk is hidden from an online node")
	}
	c.reportQuorum("n1", false)
	c.setOnline("n1", true)
	if c.countsDiskVote("n1", "n2") {
		t.Error("the empty disk's vote gives quorum to stale data")
	}
	c.reportState("n0", "UpToDate", connected("n2"), connected("n1"))
	c.report("n2", "")
	if got := c.summary(); !strings.Contains(got, "DISK_ADD_REQUESTED") {
		t.Errorf("the disk is being created although a node does not expect it: %s", got)
	}
	c.reportQuorum("n1", true)
	if !c.countsDiskVote("n1", "n2") {
		t.Error("the disk is hidden from a node that has quorum")
	}
	c.settle()
	c.expect("n0=disk, n1=disk, n2=disk")
}

// Nodes that remain offline do not block a new disk. When they return, they connect to the node with the new
// disk only after that node has received the instruction to add it.
func TestEmptyDiskIsNotBlockedByOfflineNodes(t *testing.T) {
	c := addDiskWhileOffline(t)
	c.setOnline("n2", false)
	c.reportState("n0", "UpToDate", connected("n2"), disconnected("n1"))
	c.reportQuorum("n1", false)
	c.setOnline("n1", true)
	if !c.countsDiskVote("n1", "n2") || c.mayConnect("n1", "n2") || !c.mayConnect("n1", "n0") {
		t.Error("a returning node connects to a node that does not know about its own disk")
	}
	c.setOnline("n2", true)
	c.settle()
	c.expect("n0=disk, n1=disk, n2=disk")
	if !c.mayConnect("n1", "n2") {
		t.Error("n1 and n2 are still isolated")
	}
}
