package rules

import (
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// amendReport makes a node repeat its last report, for its current instruction and with a modification.
func (c *cluster) amendReport(node string, change func(st *model.ResourceStatus)) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		old, _ := tx.ResourceStatus.Get("d", node)
		st := *old
		st.Fingerprint = desired.Resource(tx.World, c.replica(node)).Fingerprint
		st.Volumes = slices.Clone(st.Volumes)
		change(&st)
		tx.SetResourceStatus(&st)
		return nil
	})
}

// reportLink makes a node report the state of its connection to a peer.
func (c *cluster) reportLink(node, peer, state string) {
	c.t.Helper()
	c.amendReport(node, func(st *model.ResourceStatus) {
		st.DRBD = &link.DRBDReport{Links: []link.DRBDLink{{Peer: peer, State: state}}}
	})
}

// reportDroppedDisk makes a node report that its disk has been removed and that it is not connected to a
// peer.
func (c *cluster) reportDroppedDisk(node, peer string) {
	c.t.Helper()
	c.amendReport(node, func(st *model.ResourceStatus) {
		st.DRBD = &link.DRBDReport{Links: []link.DRBDLink{{Peer: peer, State: "Connecting"}}}
		for i := range st.Volumes {
			st.Volumes[i].DiskState, st.Volumes[i].StorageDestroyed = "Diskless", true
		}
	})
}

// mayConnect reports whether a node has a peer in its configuration and is not isolated from it.
func (c *cluster) mayConnect(node, peer string) bool {
	r := c.replica(node)
	for _, n := range desired.Resource(c.w, r).DRBD.Nodes {
		if n.Name == peer {
			o, ok := c.w.Resources.Get("d", peer)
			return ok && slices.Contains([]membership.Reason{membership.Connected, membership.NoDisks},
				membership.IsolationReason(r, o))
		}
	}
	return false
}

// A deleted replica may be opened again before its node has received the deletion, and its writes must then
// still reach its peers.
func TestDeletedIsPeerUntilGone(t *testing.T) {
	c := threeDisks(t)
	c.delete("n2")
	c.reportLink("n0", "n2", "Connected")
	if !c.mayConnect("n0", "n2") || !c.mayConnect("n1", "n2") {
		t.Error("the peers exclude a replica that is still up")
	}
	if c.mayConnect("n2", "n0") {
		t.Error("the instruction to take a replica down includes peers")
	}
	// Its satellite goes offline, but its DRBD stays connected.
	c.setOnline("n2", false)
	if !c.mayConnect("n0", "n2") {
		t.Error("the peers exclude a replica that DRBD is still connected to")
	}
	c.reportLink("n0", "n2", "Connecting")
	if c.mayConnect("n0", "n2") || c.mayConnect("n1", "n2") {
		t.Error("the peers wait for a replica that none of them is connected to")
	}
	// Once it is excluded, it does not become a peer again even if its node returns.
	c.setOnline("n2", true)
	if c.mayConnect("n0", "n2") {
		t.Error("an excluded, deleted replica became a peer again")
	}
}

// Deactivation works like deletion, but can be undone.
func TestInactiveIsPeerUntilDown(t *testing.T) {
	c := threeDisks(t)
	c.setInactive("n2", true)
	if !c.mayConnect("n0", "n2") {
		t.Error("the peers exclude a replica that is not down yet")
	}
	c.do(func(tx *model.Tx) error {
		tx.SetResourceStatus(&model.ResourceStatus{Definition: "d", Node: "n2", Progress: model.ProgressReady,
			Fingerprint: desired.Resource(tx.World, c.replica("n2")).Fingerprint})
		return nil
	})
	if c.mayConnect("n0", "n2") {
		t.Error("a replica that is down is still a peer")
	}
	c.setInactive("n2", false)
	if !c.mayConnect("n0", "n2") {
		t.Error("a reactivated replica is not a peer")
	}
}

// The deleted replica on n0 is disconnected from n1 and does not even have n2 in its configuration. Both
// peers may have missed its writes, although they report UpToDate.
func TestDeletionWaitsForConnectedPeer(t *testing.T) {
	c := threeDisks(t)
	c.delete("n0")
	c.amendReport("n0", func(st *model.ResourceStatus) {
		st.Progress, st.Waiting = model.ProgressWorking, true
		st.DRBD = &link.DRBDReport{DiskKept: true, Links: []link.DRBDLink{disconnected("n1")}}
	})
	if !membership.IsDeletionDeferred(c.replica("n0")) {
		t.Error("the deletion proceeds although no peer is known to have the data")
	}
	c.amendReport("n0", func(st *model.ResourceStatus) {
		st.DRBD.Links = []link.DRBDLink{disconnected("n1"), connected("n2")}
	})
	if membership.IsDeletionDeferred(c.replica("n0")) {
		t.Error("the deletion is still deferred")
	}
}

// A replica that is deactivated and deleted before its node has received either change, and that alone has
// the data, must stay up so that its peers can resync from it.
func TestInactiveReplicaWithOnlyDataStaysUp(t *testing.T) {
	c := threeDisks(t)
	c.setInactive("n0", true)
	c.delete("n0")
	c.amendReport("n0", func(st *model.ResourceStatus) {
		st.Progress = model.ProgressWorking
		st.DRBD = &link.DRBDReport{DiskKept: true, Links: []link.DRBDLink{disconnected("n1"), disconnected("n2")}}
	})
	if r := c.replica("n0"); !membership.IsDeletionDeferred(r) || r.Inactive {
		t.Errorf("deferred %v, inactive %v", membership.IsDeletionDeferred(r), r.Inactive)
	}
}
