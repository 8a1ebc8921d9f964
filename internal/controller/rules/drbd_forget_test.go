package rules

import (
	"maps"
	"slices"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// toForget are the node ids that a node is told to forget, and how many members it knows.
func (c *cluster) toForget(node string) (ids []int, members int) {
	d := desired.Resource(c.w, c.replica(node)).DRBD
	return slices.Sorted(maps.Keys(d.Forget)), len(d.Nodes)
}

// TestForget: a peer that is going is a peer until it has gone. Then all with a disk forget
// it, and do so again once the last one has, which may have told the others of it. It ends.
func TestForget(t *testing.T) {
	c := threeDisks(t)
	c.online("n1", false)
	id := c.replica("n2").DRBD.NodeID
	c.delete("n2")
	if ids, members := c.toForget("n0"); len(ids) != 0 || members != 3 {
		t.Errorf("while n2 is going, n0 is told to forget %v and to know %d nodes", ids, members)
	}
	c.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n2"); return nil })
	if ids, members := c.toForget("n0"); !slices.Equal(ids, []int{id}) || members != 2 {
		t.Errorf("after n2 is gone, n0 is told to forget %v and to know %d nodes", ids, members)
	}
	order := func() int64 { return desired.Resource(c.w, c.replica("n0")).DRBD.Forget[id] }
	first := order()
	c.report("n0", "UpToDate")
	if order() != first {
		t.Error("n0 is told to forget again before n1 has done so")
	}
	c.online("n1", true)
	c.report("n1", "UpToDate")
	if again := order(); again == first || again == 0 {
		t.Errorf("n1 may have told n0 of it again, and the order stays %d, then %d", first, again)
	}
	c.settle()
	if ids, _ := c.toForget("n0"); len(ids) != 0 {
		t.Errorf("n0 is still told to forget %v", ids)
	}
}

// TestNobodyHasToForget: without a disk there is no metadata.
func TestNobodyHasToForget(t *testing.T) {
	c := newCluster(t, 2, 1)
	c.add("n0", model.Diskful)
	c.add("n1", model.DRBDDiskless)
	c.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n0"); return nil })
	if d, _ := c.w.Definitions.Get("d"); len(d.DRBD.Former) > 0 {
		t.Errorf("without a disk n1 is waited for: %+v", d.DRBD.Former)
	}
}

// TestNothingToForget: the metadata is that of volumes.
func TestNothingToForget(t *testing.T) {
	c := newCluster(t, 2, 2)
	c.do(func(tx *model.Tx) error {
		d, _ := tx.Definitions.Get("d")
		bare := *d
		bare.Volumes = nil
		tx.PutDefinition(&bare)
		return nil
	})
	c.addDisks("n0", "n1")
	c.do(func(tx *model.Tx) error { tx.DeleteResource("d", "n1"); return nil })
	if d, _ := c.w.Definitions.Get("d"); len(d.DRBD.Former) > 0 {
		t.Errorf("without a volume n0 is waited for: %+v", d.DRBD.Former)
	}
}
