package rules

import (
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestTiebreakerOfThoseThatStay: while a third disk leaves its node, and stays for now as the
// others have yet to get its data, the tiebreaker that they need afterwards is there already.
func TestTiebreakerOfThoseThatStay(t *testing.T) {
	c := newCluster(t, 4, 3)
	c.addDisks("n0", "n1", "n2")
	c.settle()
	c.do(func(tx *model.Tx) error {
		n, _ := tx.Nodes.Get("n2")
		given := *n
		given.Evacuating = true
		tx.PutNode(&given)
		r, _ := tx.Resources.Get("d", "n2")
		replica.Delete(tx, r)
		return nil
	})
	stays := func(when string) {
		t.Helper()
		if r, ok := c.w.Resources.Get("d", "n3"); !ok || r.Diskless != model.Tiebreaker || r.Deleting != nil {
			t.Fatalf("%s there is no tiebreaker: %s", when, c.kinds())
		}
		if got := c.prop(replica.KeyQuorum); got != "majority" {
			t.Errorf("%s quorum is %q", when, got)
		}
	}
	stays("when the deletion is ordered")
	kept := func(kept bool) {
		told := desired.Resource(c.w, c.replica("n2"))
		c.do(func(tx *model.Tx) error {
			tx.SetResourceStatus(&model.ResourceStatus{Definition: "d", Node: "n2", Fingerprint: told.Fingerprint, Progress: model.ProgressWorking, DRBD: &link.DRBDReport{DiskKept: kept}})
			return nil
		})
	}
	kept(true)
	stays("while the disk stays")
	kept(false)
	c.report("n2", "")
	stays("afterwards")
}

// TestNeedFromAReport: the need of a tiebreaker that comes with a report is met at once, such as
// when a node tells that its DRBD was replaced by one with a usable quorum.
func TestNeedFromAReport(t *testing.T) {
	c := newCluster(t, 3, 2)
	version := func(drbd string) {
		c.do(func(tx *model.Tx) error {
			st, _ := tx.NodeStatus.Get("n1")
			next, host := *st, *st.Host
			host.Versions = map[string]string{"drbd": drbd}
			next.Host = &host
			tx.SetNodeStatus(&next)
			return nil
		})
	}
	version("9.0.10")
	c.addDisks("n0", "n1")
	c.settle()
	c.expect("n0=disk, n1=disk")
	version("9.2.19")
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
}
