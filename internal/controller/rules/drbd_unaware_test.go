package rules

import (
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A node that was offline while a peer became diskless would count that peer's vote as diskful and could
// continue with stale data. The two must not connect until the node has the new configuration.
func TestDisklessIsIsolatedFromUnawareNode(t *testing.T) {
	c := threeDisks(t)
	c.setOnline("n2", false)
	c.must(c.removeDisk("n1"))
	c.report("n0", "UpToDate")
	c.expect("n0=disk, n1=diskless DISK_REMOVING, n2=disk")
	c.reportLink("n1", "n2", "Connecting")
	if !c.mayConnect("n1", "n2") {
		t.Error("a node that may have to retain its disk is isolated from a peer")
	}
	c.reportDroppedDisk("n1", "n2")
	c.expect("n0=disk, n1=diskless, n2=disk")
	othersConnect := c.mayConnect("n2", "n1") && c.mayConnect("n1", "n0") && c.mayConnect("n0", "n2")
	if c.mayConnect("n1", "n2") || !othersConnect {
		t.Error("a diskless node connects to a node that still believes it to be diskful")
	}
	c.setOnline("n2", true)
	if c.mayConnect("n1", "n2") {
		t.Error("the isolation ended before the node applied its instruction")
	}
	c.report("n2", "UpToDate")
	if !c.mayConnect("n1", "n2") || len(peersIsolatedToProtectQuorum(c.replica("n1"))) != 0 {
		t.Error("a node that has applied its instruction is still isolated")
	}
}

// The isolation from an unaware node ends if that node's replica is deleted, or if the diskless node gets a
// disk again.
func TestIsolationFromUnawareNodeEnds(t *testing.T) {
	for name, end := range map[string]func(c *cluster){
		"deleted": func(c *cluster) { c.delete("n2") },
		"disk added again": func(c *cluster) {
			c.reportLink("n0", "n1", "Connected")
			c.must(c.addDisk("n1", ""))
			c.report("n0", "UpToDate")
			c.report("n1", "UpToDate")
		},
	} {
		c := threeDisks(t)
		c.setOnline("n2", false)
		c.must(c.removeDisk("n1"))
		c.reportDroppedDisk("n1", "n2")
		if got := peersIsolatedToProtectQuorum(c.replica("n1")); !slices.Equal(got, []string{"n2"}) {
			t.Fatalf("%s: isolated from %v, replicas %s", name, got, c.summary())
		}
		if end(c); len(peersIsolatedToProtectQuorum(c.replica("n1"))) != 0 {
			t.Errorf("%s: still isolated from %v", name, peersIsolatedToProtectQuorum(c.replica("n1")))
		}
	}
}

// Two nodes are isolated from each other. When the isolation ends on the first node, its instruction reverts
// to one that it has already reported on, so the node sends no new report. The isolation on the second node
// must end even without that report.
func TestMutualIsolationEnds(t *testing.T) {
	c := threeDisks(t)
	c.do(func(tx *model.Tx) error {
		for node, from := range map[string]string{"n0": "n2", "n2": "n0"} {
			next := *c.replica(node)
			drbdState := *next.DRBD
			drbdState.Membership.Isolated, next.DRBD = []model.Isolation{{
				Node:   from,
				Reason: model.IsolationUnawareOfNewReplica,
			}}, &drbdState
			tx.PutResource(&next)
		}
		return nil
	})
	if len(peersUnawareOfNewReplica(c.replica("n0")))+len(peersUnawareOfNewReplica(c.replica("n2"))) != 2 {
		t.Fatal("the isolation ended before either node applied its instruction")
	}
	c.report("n0", "UpToDate")
	for _, node := range []string{"n0", "n2"} {
		if from := peersUnawareOfNewReplica(c.replica(node)); len(from) > 0 {
			t.Errorf("%s is still isolated from %v", node, from)
		}
	}
}
