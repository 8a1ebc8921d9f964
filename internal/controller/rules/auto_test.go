package rules

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (c *cluster) runMaintenance() {
	c.t.Helper()
	c.do(func(tx *model.Tx) error {
		redundancy.Schedule(tx)
		redundancy.MaintainNodes(tx)
		revisitAll(tx)
		return nil
	})
}

func (c *cluster) evacuate(node string, targets, excluded []string) []v1.ApiCallRc {
	c.t.Helper()
	var out []v1.ApiCallRc
	c.do(func(tx *model.Tx) error {
		n, _ := tx.Nodes.Get(node)
		out = redundancy.StartEvacuation(tx, n, targets, excluded)
		return nil
	})
	return out
}

func (c *cluster) setOnline(node string, online bool) {
	c.t.Helper()
	c.do(func(tx *model.Tx) error { setOnline(tx, node, online); return nil })
}

// Evacuation moves each replica to another node exactly once, and deletes the source when its data is safe.
func TestEvacuate(t *testing.T) {
	c := newCluster(t, 4, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	if out := c.evacuate("n0", nil, []string{"n2"}); len(out) > 0 {
		t.Errorf("unexpected: %v", out)
	}
	c.expect("n0=disk, n1=disk, n3=disk")
	c.runMaintenance()
	c.expect("n0=disk, n1=disk, n3=disk")
	c.report("n3", "Inconsistent")
	c.expect("n0=disk, n1=disk, n3=disk")
	c.settle()
	c.expect("n1=disk, n3=disk")
}

// The temporary fourth replica during the evacuation of one of three replicas does not cause a warning about
// a missing tiebreaker.
func TestEvacuationDoesNotWarnAboutTemporaryState(t *testing.T) {
	c := newCluster(t, 4, 3)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	for _, n := range []string{"n0", "n1", "n2"} {
		c.add(n, model.Diskful)
	}
	c.settle()
	c.setProps(map[string]string{replica.KeyTiebreaker: "True"})
	c.evacuate("n0", nil, nil)
	if c.hasNote(v1.WarnNotEnoughNodesForTieBreaker) {
		t.Errorf("unexpected notes: %v", c.notes)
	}
	c.settle()
	c.expect("n1=disk, n2=disk, n3=disk")
}

// If there is no target node, the user gets a warning, and the evacuation continues once a node is added.
func TestEvacuateWithoutTarget(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	out := c.evacuate("n0", nil, nil)
	if len(out) != 1 || out[0].RetCode != v1.WarnNotEvacuating || out[0].Cause == "" {
		t.Fatalf("unexpected response: %v", out)
	}
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n2"); return nil })
	c.runMaintenance()
	c.settle()
	c.expect("n1=disk, n2=disk")
}

// Canceling an evacuation removes a target that is not UpToDate yet.
func TestEvacuationCanceled(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.evacuate("n0", nil, nil)
	c.report("n2", "Inconsistent")
	c.do(func(tx *model.Tx) error { n, _ := tx.Nodes.Get("n0"); redundancy.Restore(tx, n); return nil })
	c.settle()
	c.expect("n0=disk, n1=disk")
}

// An offline node is evicted after the timeout. Its replicas are replaced on other nodes and are reactivated
// when the node is restored.
func TestEvict(t *testing.T) {
	c := newCluster(t, 4, 2)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.setOnline("n0", false)
	c.now = c.now.Add(59 * time.Minute)
	c.runMaintenance()
	c.expect("n0=disk, n1=disk")
	c.now = c.now.Add(2 * time.Minute)
	c.runMaintenance()
	c.expect("n0=disk inactive, n1=disk, n2=diskless DISK_ADD_REQUESTED")
	c.settle()
	c.expect("n0=disk inactive, n1=disk, n2=disk")
	c.runMaintenance()
	c.expect("n0=disk inactive, n1=disk, n2=disk")
	c.amendReport("n1", func(st *model.ResourceStatus) {
		synced := []link.DRBDPeerVolume{{Disk: "UpToDate"}}
		st.DRBD = &link.DRBDReport{Links: []link.DRBDLink{{Peer: "n2", State: "Connected", Volumes: synced}}}
	})
	c.setOnline("n0", true)
	c.do(func(tx *model.Tx) error { n, _ := tx.Nodes.Get("n0"); redundancy.Restore(tx, n); return nil })
	c.expect("n0=disk, n1=disk, n2=disk")
}

// No node is evicted while half of the cluster is offline.
func TestEvictNotTooMany(t *testing.T) {
	c := newCluster(t, 4, 2)
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.settle()
	c.setOnline("n0", false)
	c.setOnline("n3", false)
	c.now = c.now.Add(24 * time.Hour)
	c.runMaintenance()
	if n, _ := c.w.Nodes.Get("n0"); n.Evicted {
		t.Error("a node was evicted while half of the cluster was offline")
	}
}

// A diskless replica that is in use gets a disk after the configured time, and a surplus replica is removed
// once that disk is UpToDate.
func TestAutoDiskful(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{"DrbdOptions/auto-diskful": "5"})
	c.add("n0", model.Diskful)
	c.add("n1", model.Diskful)
	c.do(func(tx *model.Tx) error {
		r, _ := tx.Resources.Get("d", "n1")
		replica.SetProp(tx, r, replica.KeyDiskfulBy, replica.ByAutoPlacer)
		return nil
	})
	c.settle()
	c.setInUse("n2", true)
	c.now = c.now.Add(4 * time.Minute)
	c.runMaintenance()
	c.expect("n0=disk, n1=disk, n2=diskless")
	c.now = c.now.Add(2 * time.Minute)
	c.runMaintenance()
	c.expect("n0=disk, n1=disk, n2=diskless DISK_ADD_REQUESTED")
	c.settle()
	c.expect("n0=disk, n1=disk, n2=disk")
	c.runMaintenance()
	// The deleted replica becomes the tiebreaker of the other two.
	c.settle()
	c.expect("n0=disk, n1=tiebreaker, n2=disk")
}

// upToDateNodes returns the nodes that have an active, UpToDate disk.
func upToDateNodes(w *model.World) map[string]bool {
	out := map[string]bool{}
	for _, r := range replica.Replicas(w, "d") {
		if replica.HasActiveDisk(r) && replica.IsUpToDate(w, r) {
			out[r.Node] = true
		}
	}
	return out
}

// checkAutomatic runs an automatic action and checks that it neither removes the last UpToDate replica nor
// creates more replicas than desired.
func (c *cluster) checkAutomatic(action string, want int, run func()) {
	c.t.Helper()
	before, countBefore := c.w, replica.EventualDiskfulCount(c.w, "d")
	run()
	after := upToDateNodes(c.w)
	for node := range upToDateNodes(before) {
		r, ok := c.w.Resources.Get("d", node)
		// A removal that is only requested has not changed anything yet.
		exists := ok && r.Deleting == nil
		kept := exists && r.Diskless == model.Diskful && r.Toggle != model.ToggleRemoving
		if kept || len(after) > 0 {
			continue
		}
		c.t.Fatalf("%s removed the last UpToDate replica, on %s: %s", action, node, c.summary())
	}
	if now := replica.EventualDiskfulCount(c.w, "d"); now > max(want, countBefore) {
		c.t.Fatalf("%s resulted in %d replicas, up from %d, but %d are desired: %s",
			action, now, countBefore, want, c.summary())
	}
}

// Under any sequence of user actions and node failures, automatic actions keep the last UpToDate replica and
// do not create too many replicas.
func TestAutomaticActionsAreSafe(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		const want = 2
		nodes := rapid.IntRange(2, 5).Draw(rt, "nodes")
		c := newCluster(rt, nodes, want)
		pick := func() string { return "n" + string(rune('0'+rapid.IntRange(0, nodes-1).Draw(rt, "node"))) }
		state := rapid.SampledFrom([]string{"UpToDate", "UpToDate", "UpToDate", "Inconsistent", "Failed", "Diskless"})
		for range rapid.IntRange(5, 40).Draw(rt, "steps") {
			c.now = c.now.Add(time.Duration(rapid.IntRange(1, 90).Draw(rt, "minutes")) * time.Minute)
			n := pick()
			_, has := c.w.Resources.Get("d", n)
			switch op := rapid.IntRange(0, 12).Draw(rt, "op"); {
			case op <= 3:
				c.checkAutomatic("a report", want, func() { c.report(n, state.Draw(rt, "state")) })
			case op == 4:
				c.checkAutomatic("maintenance", want, c.runMaintenance)
			case op == 5:
				c.checkAutomatic("balancing", want, func() {
					c.do(func(tx *model.Tx) error { redundancy.Balance(tx); return nil })
				})
			case op == 6 && !has:
				kind := rapid.SampledFrom([]model.DisklessKind{model.Diskful, model.DRBDDiskless}).Draw(rt, "kind")
				if node, _ := c.w.Nodes.Get(n); !node.Evacuating && !node.Evicted {
					_ = c.tryAdd(n, kind) // rejected while the last diskful replica is being deleted
				}
			case op == 6:
				c.delete(n)
			case op == 7 && has:
				c.checkAutomatic("removing a disk", want, func() { _ = c.removeDisk(n) })
			case op == 8 && has:
				if r := c.replica(n); r.Diskless != model.Diskful && r.Deleting == nil {
					_ = c.addDisk(n, "")
				}
			case op == 9:
				c.checkAutomatic("a node going online or offline", want, func() {
					c.setOnline(n, rapid.Bool().Draw(rt, "online"))
				})
			case op == 10:
				c.checkAutomatic("evacuating", want, func() { c.evacuate(n, nil, nil) })
			case op == 11:
				c.do(func(tx *model.Tx) error { node, _ := tx.Nodes.Get(n); redundancy.Restore(tx, node); return nil })
			case op == 12 && has:
				if _, known := c.w.ResourceStatus.Get("d", n); known {
					c.setInUse(n, rapid.Bool().Draw(rt, "used"))
				}
			}
		}
	})
}

// revisitAll does the housekeeping of every resource.
func revisitAll(tx *model.Tx) {
	for d := range tx.Base().Definitions.All {
		redundancy.AutoDiskful(tx, d.Name)
		if NeedsRevisit(tx.World, d) {
			tx.Revisit(d.Name)
		}
	}
}
