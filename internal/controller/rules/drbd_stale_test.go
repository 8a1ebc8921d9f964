package rules

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// reportState makes a node report the state of its disk and of its connections.
func (c *cluster) reportState(node, disk string, links ...link.DRBDLink) {
	c.report(node, disk)
	c.amendReport(node, func(st *model.ResourceStatus) {
		st.DRBD = &link.DRBDReport{Links: links}
		for i := range st.Volumes {
			st.Volumes[i].DiskState = disk
		}
	})
}

func connected(peer string) link.DRBDLink    { return link.DRBDLink{Peer: peer, State: "Connected"} }
func disconnected(peer string) link.DRBDLink { return link.DRBDLink{Peer: peer, State: "Connecting"} }

// failedDiskWithOfflinePeer returns a cluster in which the disk of n1 has failed while n2 is offline.
func failedDiskWithOfflinePeer(t *testing.T) *cluster {
	t.Helper()
	c := threeDisks(t)
	c.setOnline("n2", false)
	c.reportState("n0", "UpToDate", connected("n1"), disconnected("n2"))
	c.reportState("n1", "Failed", connected("n0"), disconnected("n2"))
	if !prop.IsTrue(c.replica("n1").Props[replica.KeySkipDisk]) {
		t.Fatal("the disk has not failed")
	}
	return c
}

// DRBD counts the vote of a node whose disk has failed. A node that was offline and reaches only that node
// would continue with stale data, so it must first connect to a node that has the data.
func TestFailedDiskIsolatesStalePeer(t *testing.T) {
	c := failedDiskWithOfflinePeer(t)
	if c.mayConnect("n1", "n2") || !c.mayConnect("n1", "n0") || !c.mayConnect("n2", "n1") {
		t.Error("a node with a failed disk connects to a node that may have stale data")
	}
	c.setOnline("n2", true)
	c.reportState("n2", "UpToDate", disconnected("n0"), disconnected("n1"))
	if c.mayConnect("n1", "n2") {
		t.Error("the isolation ended before the node had the latest data")
	}
	c.reportState("n2", "Inconsistent", connected("n0"), disconnected("n1"))
	c.reportState("n2", "UpToDate", connected("n0"), disconnected("n1"))
	if !c.mayConnect("n1", "n2") || len(peersIsolatedToProtectQuorum(c.replica("n1"))) != 0 {
		t.Error("a node that has resynced is still isolated")
	}
	c.reportState("n2", "UpToDate", connected("n0"), connected("n1"))
	c.reportState("n1", "Diskless", connected("n0"), disconnected("n2"))
	if !c.mayConnect("n1", "n2") {
		t.Error("a brief connection loss isolated a node that has the latest data")
	}
}

// A node is online again before it has reported on its replicas. Its last report still shows all connections.
func TestReportFromBeforeARebootDoesNotEndTheIsolation(t *testing.T) {
	c := threeDisks(t)
	c.reportState("n2", "UpToDate", connected("n0"), connected("n1"))
	c.setOnline("n2", false)
	c.reportState("n0", "UpToDate", connected("n1"), disconnected("n2"))
	c.reportState("n1", "Failed", connected("n0"), disconnected("n2"))
	c.amendReport("n2", func(st *model.ResourceStatus) {
		st.Progress, st.PredatesRestart = model.ProgressWorking, true
	})
	c.setOnline("n2", true)
	c.reportState("n1", "Diskless", connected("n0"), disconnected("n2"))
	if c.mayConnect("n1", "n2") {
		t.Error("n1 connects to a node that may have stale data")
	}
}

// Two nodes that were disconnected together have each other's data, which says nothing about what the other
// nodes have written since.
func TestStalePeersDoNotConfirmEachOther(t *testing.T) {
	c := disksOn(t, "n0", "n1", "n2", "n3")
	c.reportState("n2", "UpToDate", connected("n3"), disconnected("n0"), disconnected("n1"))
	c.reportState("n3", "UpToDate", connected("n2"), disconnected("n0"), disconnected("n1"))
	c.reportState("n0", "UpToDate", connected("n1"), disconnected("n2"), disconnected("n3"))
	c.reportState("n1", "Failed", connected("n0"), disconnected("n2"), disconnected("n3"))
	if c.mayConnect("n1", "n2") || c.mayConnect("n1", "n3") || !c.mayConnect("n1", "n0") {
		t.Errorf("isolated from %v", peersIsolatedToProtectQuorum(c.replica("n1")))
	}
	c.reportState("n2", "UpToDate", connected("n0"), connected("n3"), disconnected("n1"))
	if !c.mayConnect("n1", "n2") || c.mayConnect("n1", "n3") {
		t.Errorf("after n2 has reconnected to n0, n1 is isolated from %v",
			peersIsolatedToProtectQuorum(c.replica("n1")))
	}
}

// A node that restarted with SkipDisk set accesses the data over the network. DRBD on that node no longer
// remembers which generation of the data is the latest.
func TestSkippedDiskAfterRestartIsolatesStalePeer(t *testing.T) {
	c := threeDisks(t)
	c.setOnline("n2", false)
	c.reportState("n0", "UpToDate", disconnected("n1"), disconnected("n2"))
	c.reportState("n1", "")
	c.do(func(tx *model.Tx) error {
		r, _ := tx.Resources.Get("d", "n1")
		replica.SetProp(tx, r, replica.KeySkipDisk, "True")
		return nil
	})
	if c.mayConnect("n1", "n2") {
		t.Error("n1 connects to a node that may have stale data")
	}
}

// The isolation ends when the disk is repaired. It does not end just because no replica is left to compare
// with.
func TestIsolationLastsUntilDiskRepaired(t *testing.T) {
	c := failedDiskWithOfflinePeer(t)
	c.reportState("n1", "Diskless", connected("n0"), disconnected("n2"))
	c.delete("n0")
	if c.mayConnect("n1", "n2") {
		t.Error("stale data became usable because the replica with newer data was deleted")
	}
	c.do(func(tx *model.Tx) error {
		replica.SetProp(tx, c.replica("n1"), replica.KeySkipDisk, "")
		return nil
	})
	if !c.mayConnect("n1", "n2") {
		t.Errorf("the disk is repaired, but n1 is isolated from %v", peersIsolatedToProtectQuorum(c.replica("n1")))
	}
}

// One of two disks fails. If the other replica was connected at that time, it has all the data and a later
// network outage does not isolate it. Otherwise its data is stale.
func TestFailedDiskWithSinglePeer(t *testing.T) {
	for _, wasConnected := range []bool{true, false} {
		c := disksOn(t, "n0", "n1")
		other := disconnected("n0")
		if wasConnected {
			other = connected("n0")
		}
		c.reportState("n1", "UpToDate", other)
		c.reportState("n1", "Failed", other)
		c.reportState("n1", "Diskless", disconnected("n0"))
		c.reportState("n0", "UpToDate", disconnected("n1"))
		c.reportState("n1", "Diskless", disconnected("n0"))
		if c.mayConnect("n1", "n0") != wasConnected {
			t.Errorf("peer was connected: %v, isolated from %v",
				wasConnected, peersIsolatedToProtectQuorum(c.replica("n1")))
		}
	}
}

// A diskless node would get the vote of the node with the failed disk and could read stale data.
func TestClientIsIsolatedFromStalePeer(t *testing.T) {
	c := disksOn(t, "n0", "n1", "n2")
	c.do(func(tx *model.Tx) error { c.addNode(tx, "m"); return nil })
	c.add("m", model.DRBDDiskless)
	c.settle()
	c.setOnline("n2", false)
	c.reportState("m", "Diskless", connected("n0"), connected("n1"), disconnected("n2"))
	c.reportState("n0", "UpToDate", connected("n1"), disconnected("n2"))
	c.reportState("n1", "Failed", connected("n0"), disconnected("n2"))
	if c.mayConnect("m", "n2") || !c.mayConnect("m", "n0") {
		t.Errorf("isolated from %v", peersIsolatedToProtectQuorum(c.replica("m")))
	}
	c.setOnline("n2", true)
	c.reportState("n2", "UpToDate", connected("n0"), disconnected("n1"))
	c.report("n2", "UpToDate")
	c.reportState("n2", "UpToDate", connected("n0"), disconnected("n1"))
	if !c.mayConnect("n1", "n2") || !c.mayConnect("m", "n2") {
		t.Errorf("isolated from %v and %v",
			peersIsolatedToProtectQuorum(c.replica("n1")), peersIsolatedToProtectQuorum(c.replica("m")))
	}
}

// A node's vote counts for every volume, so one failed volume is enough for isolation.
func TestOneVolumeFails(t *testing.T) {
	c := threeDisks(t)
	c.amendReport("n1", func(st *model.ResourceStatus) {
		st.DRBD = &link.DRBDReport{Links: []link.DRBDLink{connected("n0"), disconnected("n2")}}
		st.Volumes = []model.VolumeStatus{{Number: 0, DiskState: "Failed"}, {Number: 1, DiskState: "UpToDate"}}
	})
	if c.mayConnect("n1", "n2") || !c.mayConnect("n1", "n0") {
		t.Errorf("isolated from %v", peersIsolatedToProtectQuorum(c.replica("n1")))
	}
}

// A controller that has just started knows no disk states and must not end any isolation.
func TestIsolationPersistsWithoutStatus(t *testing.T) {
	c := failedDiskWithOfflinePeer(t)
	r := c.replica("n1")
	c.do(func(tx *model.Tx) error {
		tx.DeleteResource(r.Definition, r.Node) // also removes its status
		tx.PutResource(r)
		return nil
	})
	if c.mayConnect("n1", "n2") {
		t.Error("the isolation ended although the disk state is unknown")
	}
}
