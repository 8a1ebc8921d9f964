package rules

import (
	"testing"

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
