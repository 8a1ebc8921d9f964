package rules

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// The quorum option and the tiebreaker follow the number of replicas.
func TestQuorumFollowsReplicas(t *testing.T) {
	single := newCluster(t, 4, 2)
	single.add("n0", model.Diskful)
	if got := single.prop(replica.KeyQuorum); got != "off" {
		t.Errorf("with one replica quorum is %q", got)
	}
	c := newCluster(t, 4, 2)
	c.addDisks("n0", "n1")
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
	if got := c.prop(replica.KeyQuorum); got != "majority" {
		t.Errorf("with two replicas and a tiebreaker quorum is %q", got)
	}
	for _, code := range []v1.Code{v1.InfoPropSet, v1.InfoTieBreakerCreated} {
		if !c.hasNote(code) {
			t.Errorf("note %x is missing from %v", uint64(code), c.notes)
		}
	}
	c.settle()
	c.add("n3", model.Diskful)
	// The tiebreaker remains until the third disk has joined.
	c.expect("n0=disk, n1=disk, n2=tiebreaker, n3=disk")
	c.settle()
	c.expect("n0=disk, n1=disk, n3=disk")
}

// Without a third node there is a warning, and the tiebreaker is created once a node is added.
func TestTwoNodes(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.addDisks("n0", "n1")
	c.expect("n0=disk, n1=disk")
	if got := c.prop(replica.KeyQuorum); got != "off" || !c.hasNote(v1.WarnNotEnoughNodesForTieBreaker) {
		t.Errorf("quorum is %q, notes are %v", got, c.notes)
	}
	c.report("n0", "UpToDate")
	if len(c.notes) > 0 {
		t.Errorf("a report caused a warning: %v", c.notes)
	}
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n2"); return nil })
	c.do(func(tx *model.Tx) error { revisitAll(tx); return nil })
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
}

// A deleted replica becomes the tiebreaker if one is needed, and loses its disk only when another replica is
// UpToDate.
func TestTiebreakerTakesOver(t *testing.T) {
	c := newCluster(t, 3, 3)
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.addDisks("n0", "n1", "n2")
	c.setProps(map[string]string{replica.KeyTiebreaker: "True"})
	c.delete("n2")
	c.expect("n0=disk, n1=disk, n2=disk DISK_REMOVE_REQUESTED")
	if !c.hasNote(v1.InfoTieBreakerTakeover) {
		t.Errorf("the takeover note is missing: %v", c.notes)
	}
	c.report("n2", "UpToDate")
	c.expect("n0=disk, n1=disk, n2=disk DISK_REMOVE_REQUESTED")
	c.report("n0", "UpToDate")
	c.expect("n0=disk, n1=disk, n2=tiebreaker DISK_REMOVING")
	c.settle()
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
	if v := c.replica("n2").Volumes[0]; v.Pool != model.DefaultDisklessPool {
		t.Errorf("the tiebreaker's volume is in pool %s", v.Pool)
	}
}

// A tiebreaker that is used becomes an ordinary diskless replica permanently.
func TestTiebreakerInUse(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.addDisks("n0", "n1")
	c.settle()
	c.setInUse("n2", true)
	c.expect("n0=disk, n1=disk, n2=diskless")
	c.setInUse("n2", false)
	c.expect("n0=disk, n1=disk, n2=diskless")
}

// A quorum option that the user has set is kept regardless of the replicas.
func TestQuorumByUser(t *testing.T) {
	c := newCluster(t, 3, 2)
	c.setProps(map[string]string{replica.KeyQuorum: "off", replica.KeyQuorumSetBy: "user"})
	c.addDisks("n0", "n1")
	c.expect("n0=disk, n1=disk")
	if got := c.prop(replica.KeyQuorum); got != "off" {
		t.Errorf("quorum is %q", got)
	}
	c.setProps(map[string]string{replica.KeyQuorumSetBy: ""})
	c.expect("n0=disk, n1=disk, n2=tiebreaker")
	c.setProps(map[string]string{replica.KeyTiebreaker: "False"})
	c.expect("n0=disk, n1=disk, n2=tiebreaker deleting")
}

// A resource without DRBD gets no properties and no additional replicas.
func TestQuorumLeavesStorageAlone(t *testing.T) {
	w := oneReplica(t)
	d, _ := w.Definitions.Get("d")
	if len(d.Props) > 0 || w.Resources.Len() != 1 || len(d.Volumes[0].Props) > 0 {
		t.Errorf("the definition has become %+v", d)
	}
}

// Two diskful replicas that are getting a third keep quorum until the third is in place. Without quorum, a
// disconnected replica could continue on its own in the meantime.
func TestQuorumStaysUntilReplaced(t *testing.T) {
	c := threeDisks(t)
	c.do(func(tx *model.Tx) error { c.addNode(tx, "n3"); return nil })
	c.reportLink("n0", "n1", "Connected")
	c.setOnline("n1", false)
	c.add("n3", model.Diskful)
	c.delete("n2")
	c.report("n2", "")
	c.expect("n0=disk, n1=disk, n3=diskless DISK_ADD_REQUESTED")
	if got := c.prop(replica.KeyQuorum); got != "majority" {
		t.Errorf("quorum is %q while a replica is being replaced", got)
	}
	c.delete("n3")
	c.report("n3", "")
	c.expect("n0=disk, n1=disk")
	if got := c.prop(replica.KeyQuorum); got != "off" {
		t.Errorf("quorum is %q with two diskful replicas and no tiebreaker", got)
	}
}
