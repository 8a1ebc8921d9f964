package rules

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A node whose satellite is offline blocks a disk toggle as long as its DRBD is still connected, but not
// afterwards.
func TestToggleWaitsForConnectedOfflineNode(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.add("n2", model.Diskful)
	c.settle()
	reportLink := func(state string) {
		c.do(func(tx *model.Tx) error {
			old, _ := tx.ResourceStatus.Get("d", "n0")
			st := *old
			st.Fingerprint = desired.Resource(tx.World, c.replica("n0")).Fingerprint
			st.DRBD = &link.DRBDReport{Links: []link.DRBDLink{{
				Peer:  "n1",
				State: "Connected",
			}, {Peer: "n2", State: state}}}
			tx.SetResourceStatus(&st)
			return nil
		})
	}
	c.do(func(tx *model.Tx) error {
		tx.SetNodeStatus(&model.NodeStatus{Node: "n2", State: model.ConnOffline})
		return nil
	})
	c.must(c.addDisk("n1", ""))
	reportLink("Connected")
	c.report("n1", "UpToDate")
	c.expect("n0=disk, n1=diskless DISK_ADD_REQUESTED, n2=disk")
	reportLink("Connecting")
	c.expect("n0=disk, n1=diskless DISK_ADDING, n2=disk")
}

// No report follows a stop if all nodes are offline, so a diskless replica must not wait for a report.
func TestStopOfOfflineNodesEndsAtOnceForDisklessReplica(t *testing.T) {
	c := newCluster(t, 2, 1)
	c.add("n0", model.DRBDDiskless)
	c.add("n1", model.Diskful)
	c.settle()
	c.setOnline("n0", false)
	c.setOnline("n1", false)
	c.delete("n1")
	c.delete("n0")
	if client, disk := c.replica("n0"), c.replica("n1"); client.Stopping || !disk.Stopping {
		t.Errorf("stopping: diskless replica %v, disk %v; want only the disk", client.Stopping, disk.Stopping)
	}
}

// The change that creates a disk decides about its unseen writes, and not whichever change happens to follow.
func TestNewDiskAmongOfflineNodesMayHaveUnseenWrites(t *testing.T) {
	c := newCluster(t, 2, 1)
	c.add("n1", model.DRBDDiskless)
	c.settle()
	c.setOnline("n0", false)
	c.setOnline("n1", false)
	c.delete("n1")
	c.add("n0", model.Diskful)
	if !c.replica("n0").MayHaveUnseenWrites {
		t.Error("the disk is not marked")
	}
}

// The vote of an evicted client is decided by the change that adds another voter.
func TestEvictedClientLosesVoteToNewVoter(t *testing.T) {
	c := newCluster(t, 4, 2)
	c.setOnline("n1", false)
	c.add("n1", model.DRBDDiskless)
	c.add("n3", model.Diskful)
	c.now = c.now.Add(2 * time.Hour)
	c.runMaintenance()
	c.report("n3", "UpToDate")
	c.setOnline("n3", false)
	c.add("n0", model.DRBDDiskless)
	if evicted := c.replica("n1"); !evicted.Inactive || !evicted.DRBD.VoteWithheld {
		t.Errorf("inactive %v, vote withheld %v; want both", evicted.Inactive, evicted.DRBD.VoteWithheld)
	}
}
