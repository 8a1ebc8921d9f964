package rules

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// applyChange applies a change to a World and runs the rules.
func applyChange(t *testing.T, w *model.World, change func(tx *model.Tx)) *model.World {
	t.Helper()
	tx := w.Begin(model.Env{Now: time.Unix(1000, 0), NewUUID: func() string { return "uuid" }})
	change(tx)
	if err := engine.Settle(tx, All()); err != nil {
		t.Fatal(err)
	}
	return tx.Commit(w.Rev + 1)
}

func oneReplica(t *testing.T) *model.World {
	return applyChange(t, model.NewWorld(), func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "n", UUID: "n", Type: model.NodeSatellite})
		tx.PutPool(&model.Pool{Node: "n", Name: "p", Kind: v1.ProviderKindFileThin})
		tx.PutDefinition(&model.Definition{
			Name:    "d",
			UUID:    "d",
			Volumes: []model.VolumeDefinition{{Number: 0, SizeKiB: 4}},
		})
		tx.PutResource(&model.Resource{
			Definition: "d",
			Node:       "n",
			UUID:       "r",
			Stack:      []v1.LayerType{v1.LayerTypeStorage},
			Volumes:    []model.Volume{{Number: 0, UUID: "v", Pool: "p"}},
		})
	})
}

func replicaOf(t *testing.T, w *model.World) *model.Resource {
	t.Helper()
	r, ok := w.Resources.Get("d", "n")
	if !ok {
		t.Fatal("the replica is gone")
	}
	return r
}

func withReport(t *testing.T, w *model.World, fingerprint string, p model.Progress) *model.World {
	return applyChange(t, w, func(tx *model.Tx) {
		tx.SetResourceStatus(&model.ResourceStatus{Definition: "d", Node: "n", Fingerprint: fingerprint, Progress: p,
			Volumes: []model.VolumeStatus{{Number: 0, UsableKiB: 4, DevicePath: "/dev/loop0"}}})
	})
}

func withDeletion(t *testing.T, w *model.World, at *time.Time) *model.World {
	return applyChange(t, w, func(tx *model.Tx) {
		next := *replicaOf(t, tx.World)
		next.Deleting = at
		tx.PutResource(&next)
	})
}

// After a deletion is canceled, reports from before that deletion or about an earlier deletion are ignored.
func TestDeletionCanceled(t *testing.T) {
	now := time.Unix(1000, 0)
	w := oneReplica(t)
	before := desired.Resource(w, replicaOf(t, w)).Fingerprint
	w = withReport(t, w, before, model.ProgressReady)
	if !replicaOf(t, w).Volumes[0].Created {
		t.Fatal("a reported volume is not recorded as created")
	}
	w = withDeletion(t, w, &now)
	first := desired.Resource(w, replicaOf(t, w)).Fingerprint
	w = withDeletion(t, w, nil)
	if r := replicaOf(t, w); r.Volumes[0].Created || desired.Resource(w, r).Fingerprint == before {
		t.Error("the report from before the deletion still counts")
	}
	w = withDeletion(t, w, &now)
	if desired.Resource(w, replicaOf(t, w)).Fingerprint == first {
		t.Error("the second deletion has the same fingerprint as the first")
	}
	w = withReport(t, w, first, model.ProgressDeleted)
	replicaOf(t, w)
	w = withReport(t, w, desired.Resource(w, replicaOf(t, w)).Fingerprint, model.ProgressDeleted)
	if _, ok := w.Resources.Get("d", "n"); ok {
		t.Error("a replica that was reported as deleted still exists")
	}
}

// A report about an earlier replica with the same name does not mark this replica's volumes as created.
func TestReportForEarlierReplicaIsIgnored(t *testing.T) {
	w := withReport(t, oneReplica(t), "another instruction", model.ProgressReady)
	if r := replicaOf(t, w); r.Created != nil || r.Volumes[0].Created {
		t.Errorf("an old report was treated as current: %+v", r)
	}
}

// A volume that LINSTOR created has the takeover grant until the satellite has reported it, and never has the
// grant to be created.
func TestTakeOverEndsWithTheReport(t *testing.T) {
	w := applyChange(t, oneReplica(t), func(tx *model.Tx) {
		next := *replicaOf(t, tx.World)
		next.Volumes = []model.Volume{{Number: 0, UUID: "v", Pool: "p", Created: true, TakeOver: true}}
		tx.PutResource(&next)
	})
	instruction := desired.Resource(w, replicaOf(t, w))
	if v := instruction.Volumes[0]; !v.TakeOver || v.Create {
		t.Errorf("the instruction is %+v", v)
	}
	w = withReport(t, w, instruction.Fingerprint, model.ProgressReady)
	r := replicaOf(t, w)
	if r.Volumes[0].TakeOver || !r.Volumes[0].Created {
		t.Errorf("after the report: %+v", r.Volumes[0])
	}
	if updated := desired.Resource(w, r); updated.Fingerprint != instruction.Fingerprint ||
		updated.Volumes[0].TakeOver {
		t.Errorf("the instruction changed when the grant ended: %+v", updated)
	}
}

// A report from the time of the deferral must not pass for one about the volumes that are created again.
func TestCanceledDeletionNeedsAFreshReport(t *testing.T) {
	c := newCluster(t, 3, 3)
	c.addDisks("n0", "n1", "n2")
	c.settle()
	for _, node := range []string{"n0", "n1", "n2"} {
		c.setOnline(node, false)
	}
	c.delete("n2")
	c.setOnline("n2", true)
	c.report("n2", "UpToDate")
	if !membership.IsDeletionDeferred(c.replica("n2")) {
		t.Fatal("the deletion is not deferred")
	}
	for _, node := range []string{"n0", "n1"} {
		c.setOnline(node, true)
		c.report(node, "UpToDate")
	}
	c.reportLink("n2", "n0", "Connected")
	if !membership.IsLeaving(c.replica("n2")) {
		t.Fatal("the deletion has not begun")
	}
	c.add("n2", model.Diskful)
	if c.replica("n2").Volumes[0].Created {
		t.Error("the node may have destroyed the volume, but may not create it again")
	}
}
