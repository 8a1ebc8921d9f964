package rules

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// While the deletion of a third diskful replica is deferred until its peers have its data, the tiebreaker
// that they will need afterwards already exists.
func TestTiebreakerForRemainingReplicas(t *testing.T) {
	c := newCluster(t, 4, 3)
	c.addDisks("n0", "n1", "n2")
	c.settle()
	c.do(func(tx *model.Tx) error {
		n, _ := tx.Nodes.Get("n2")
		evacuating := *n
		evacuating.Evacuating = true
		tx.PutNode(&evacuating)
		r, _ := tx.Resources.Get("d", "n2")
		replica.Delete(tx, r)
		return nil
	})
	expectTiebreaker := func(when string) {
		t.Helper()
		if r, ok := c.w.Resources.Get("d", "n3"); !ok || r.Diskless != model.Tiebreaker || r.Deleting != nil {
			t.Fatalf("%s there is no tiebreaker: %s", when, c.summary())
		}
		if got := c.prop(replica.KeyQuorum); got != "majority" {
			t.Errorf("%s quorum is %q", when, got)
		}
	}
	expectTiebreaker("when the deletion is requested")
	reportDiskKept := func(kept bool) {
		instruction := desired.Resource(c.w, c.replica("n2"))
		c.do(func(tx *model.Tx) error {
			tx.SetResourceStatus(&model.ResourceStatus{
				Definition:  "d",
				Node:        "n2",
				Fingerprint: instruction.Fingerprint,
				Progress:    model.ProgressWorking,
				DRBD:        &link.DRBDReport{DiskKept: kept},
			})
			return nil
		})
	}
	reportDiskKept(true)
	expectTiebreaker("while the disk is retained")
	reportDiskKept(false)
	c.report("n2", "")
	expectTiebreaker("afterwards")
}

// If a report makes a tiebreaker necessary, it is created immediately, for example when a node reports an
// upgrade to a DRBD version with usable quorum.
func TestTiebreakerCreatedOnReport(t *testing.T) {
	c := newCluster(t, 3, 2)
	reportDRBDVersion := func(drbd string) {
		c.do(func(tx *model.Tx) error {
			st, _ := tx.NodeStatus.Get("n1")
			next, host := *st, *st.Host
			host.Versions = map[string]string{"drbd": drbd}
			next.Host = &host
			tx.SetNodeStatus(&next)
			return nil
		})
	}
	reportDRBDVersion("9.0.10")
	c.addDisks("n0", "n1")
	c.settle()
	c.expect("n0=disk, n1=disk")
	reportDRBDVersion("9.2.19")
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
}

// An application can open a replica while it gives up its disk to become the tiebreaker. The report must be accepted.
func TestFutureTiebreakerIsOpened(t *testing.T) {
	c := newCluster(t, 3, 3)
	c.addDisks("n0", "n1", "n2")
	c.settle()
	c.delete("n0")
	c.expect("n0=tiebreaker DISK_REMOVING, n1=disk, n2=disk")
	c.setInUse("n0", true)
	c.settle()
	c.expect("n0=diskless, n1=disk, n2=disk")
}

// A satellite counts as online only after its first report, which may already confirm a deletion.
func TestQuorumOutlastsADeletionInTheFirstReport(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.addDisks("n0", "n1")
	c.settle()
	c.setInUse("n2", true)
	c.settle()
	c.expect("n0=disk, n1=disk, n2=diskless")
	c.setOnline("n2", false)
	c.do(func(tx *model.Tx) error {
		r, _ := tx.Resources.Get("d", "n2")
		replica.Delete(tx, r)
		return nil
	})
	c.settle()
	c.do(func(tx *model.Tx) error {
		node, _ := tx.NodeStatus.Get("n2")
		connecting := *node
		connecting.State = model.ConnConnected
		tx.SetNodeStatus(&connecting)
		return nil
	})
	deletion := desired.Resource(c.w, c.replica("n2")).Fingerprint
	c.do(func(tx *model.Tx) error {
		tx.SetResourceStatus(&model.ResourceStatus{Definition: "d", Node: "n2", Fingerprint: deletion,
			Progress: model.ProgressDeleted})
		return nil
	})
	if got := c.prop(replica.KeyQuorum); got != "majority" {
		t.Errorf("before the node is online, quorum is %q", got)
	}
	c.setOnline("n2", true)
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
}

func TestDeletedVoterReturnsAsTiebreakerToANodeInMaintenance(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.addDisks("n0", "n1")
	c.settle()
	c.setInUse("n2", true)
	c.settle()
	c.setOnline("n2", false)
	c.setMaintenance("n2", &model.Maintenance{})
	c.do(func(tx *model.Tx) error {
		r, _ := tx.Resources.Get("d", "n2")
		replica.Delete(tx, r)
		return nil
	})
	c.settle()
	c.setOnline("n2", true)
	c.settle()
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
	if got := c.prop(replica.KeyQuorum); got != "majority" {
		t.Errorf("quorum is %q", got)
	}
}

func TestDeletedVoterDoesNotReturnToANodeWithoutTLS(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.addDisks("n0", "n1")
	c.settle()
	c.setInUse("n2", true)
	c.settle()
	c.setOnline("n2", false)
	c.delete("n2")
	c.setProps(map[string]string{"DrbdOptions/Net/tls": "yes"})
	c.settle()
	c.do(func(tx *model.Tx) error {
		setOnline(tx, "n2", true)
		st, _ := tx.NodeStatus.Get("n2")
		next := *st
		next.TLS = &link.NodeTLSReport{Problem: "tlshd is not running"}
		tx.SetNodeStatus(&next)
		return nil
	})
	c.settle()
	c.expect("n0=disk, n1=disk")
}

func TestEndOfMaintenanceAddsAMissingTiebreaker(t *testing.T) {
	for _, props := range []map[string]string{nil, {replica.KeyQuorum: "majority", replica.KeyQuorumSetBy: "user"}} {
		c := newCluster(t, 3, 2)
		c.setProps(props)
		c.setMaintenance("n2", &model.Maintenance{})
		c.addDisks("n0", "n1")
		c.settle()
		c.expect("n0=disk, n1=disk")
		c.setMaintenance("n2", nil)
		c.expect("n0=disk, n1=disk, n2=tiebreaker")
	}
}

func (c *cluster) setMaintenance(node string, mode *model.Maintenance) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		n, _ := tx.Nodes.Get(node)
		next := *n
		next.Maintenance = mode
		tx.PutNode(&next)
		return nil
	})
}
