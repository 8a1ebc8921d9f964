package rules

import (
	"maps"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// toForget returns the node IDs that a node is instructed to forget, and the number of members in its
// configuration.
func (c *cluster) toForget(node string) (ids []int, members int) {
	d := desired.Resource(c.w, c.replica(node)).DRBD
	return slices.Sorted(maps.Keys(d.Forget)), len(d.Nodes)
}

// A peer that is being deleted remains a peer until it has been removed. All diskful nodes then forget it.
// Once the last node has done so, they forget it a second time, because that node may have passed the peer on
// to the others again. After that, the entry is dropped.
func TestForget(t *testing.T) {
	c := threeDisks(t)
	c.setOnline("n1", false)
	id := c.replica("n2").DRBD.NodeID
	c.delete("n2")
	if ids, members := c.toForget("n0"); len(ids) != 0 || members != 3 {
		t.Errorf("while n2 is being deleted, n0 is instructed to forget %v and has %d members", ids, members)
	}
	c.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n2"); return nil })
	if ids, members := c.toForget("n0"); !slices.Equal(ids, []int{id}) || members != 2 {
		t.Errorf("after n2 is removed, n0 is instructed to forget %v and has %d members", ids, members)
	}
	sequence := func() int64 { return desired.Resource(c.w, c.replica("n0")).DRBD.Forget[id] }
	first := sequence()
	c.report("n0", "UpToDate")
	if sequence() != first {
		t.Error("n0 is instructed to forget again before n1 has forgotten")
	}
	c.setOnline("n1", true)
	c.report("n1", "UpToDate")
	if second := sequence(); second == first || second == 0 {
		t.Errorf("no second pass after n1 has forgotten: the sequence was %d and is %d", first, second)
	}
	c.settle()
	if ids, _ := c.toForget("n0"); len(ids) != 0 {
		t.Errorf("n0 is still instructed to forget %v", ids)
	}
}

// A diskless node has no metadata and therefore nothing to forget.
func TestForgetSkipsDisklessNodes(t *testing.T) {
	c := newCluster(t, 2, 1)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n0"); return nil })
	if d, _ := c.w.Definitions.Get("d"); len(d.DRBD.FormerPeers) > 0 {
		t.Errorf("the controller waits for the diskless n1: %+v", d.DRBD.FormerPeers)
	}
}

// Metadata belongs to volumes, so a resource without volumes has nothing to forget.
func TestForgetSkipsResourceWithoutVolumes(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.do(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		withoutVolumes := *d
		withoutVolumes.Volumes = nil
		tx.PutDefinition(&withoutVolumes)
		return nil
	})
	c.addDisks("n0", "n1")
	c.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n1"); return nil })
	if d, _ := c.w.Definitions.Get("d"); len(d.DRBD.FormerPeers) > 0 {
		t.Errorf("the controller waits for n0, which has no volumes: %+v", d.DRBD.FormerPeers)
	}
}
