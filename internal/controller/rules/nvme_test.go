package rules

import (
	"slices"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/destruction"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// nvmeTargetAndInitiator returns a World with a target on node n and an initiator on node i.
func nvmeTargetAndInitiator(t *testing.T) *model.World {
	t.Helper()
	return applyChange(t, oneReplica(t), func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "i", UUID: "i", Type: model.NodeSatellite})
		stack := []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeStorage}
		target := *replicaOf(t, tx.World)
		target.Stack = stack
		tx.PutResource(&target)
		tx.PutResource(&model.Resource{
			Definition: "d",
			Node:       "i",
			UUID:       "ri",
			Stack:      stack,
			Diskless:   model.NVMeInitiator,
			Volumes:    []model.Volume{{Number: 0, UUID: "vi"}},
		})
	})
}

// While the entire definition is being deleted, the target remains unchanged until its initiator has reported
// its own deletion.
func TestTargetIsDeletedLast(t *testing.T) {
	now := time.Unix(1000, 0)
	w := applyChange(t, nvmeTargetAndInitiator(t), func(tx *model.Tx) {
		for r := range tx.Resources.Under("d") {
			next := *r
			next.Deleting = &now
			tx.PutResource(&next)
		}
	})
	target, initiator := replicaOf(t, w), mustReplica(t, w, "i")
	instruction := desired.Resource(w, target)
	if instruction.Delete || instruction.Volumes[0].Delete || instruction.Volumes[0].Create {
		t.Errorf("while the initiator exists, the target's instruction is %+v", instruction)
	}
	if got := desired.Initiators(w, target); len(got) != 1 || got[0] != "i" {
		t.Errorf("initiators %q", got)
	}
	if instruction.Inactive || !desired.Resource(w, initiator).Volumes[0].Stop {
		t.Error("the initiator is not the only one to be stopped")
	}
	w = destruction.AssumeStopped(w, []string{"d"})
	initiator = mustReplica(t, w, "i")
	initiatorInstruction := desired.Resource(w, initiator)
	if !initiatorInstruction.Delete {
		t.Error("the initiator is not instructed to delete")
	}
	w = applyChange(t, w, func(tx *model.Tx) {
		tx.SetResourceStatus(&model.ResourceStatus{
			Definition:  "d",
			Node:        "i",
			Fingerprint: initiatorInstruction.Fingerprint,
			Progress:    model.ProgressDeleted,
		})
	})
	if _, ok := w.Resources.Get("d", "i"); ok {
		t.Fatal("the initiator is still there")
	}
	if last := desired.Resource(w, replicaOf(t, w)); !last.Delete || !last.Volumes[0].Delete ||
		last.Fingerprint == instruction.Fingerprint {
		t.Errorf("without an initiator, the target's instruction is %+v", last)
	}
}

// The data in an initiator's cache must be written back if the target and the volume remain.
func TestDataStaysOnTheTarget(t *testing.T) {
	now := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		hasCache, deleteInitiator, target, deleteVolume, want bool
	}{
		"the initiator is deleted":                 {hasCache: true, deleteInitiator: true, want: true},
		"no cache":                                 {deleteInitiator: true},
		"nothing is deleted":                       {hasCache: true},
		"the target is deleted too":                {hasCache: true, deleteInitiator: true, target: true},
		"the volume is deleted":                    {hasCache: true, deleteVolume: true},
		"the volume and the initiator are deleted": {hasCache: true, deleteInitiator: true, deleteVolume: true},
	} {
		w := applyChange(t, nvmeTargetAndInitiator(t), func(tx *model.Tx) {
			next := *mustReplica(t, tx.World, "i")
			if c.hasCache {
				next.Volumes = []model.Volume{{
					Number: 0,
					UUID:   "vi",
					Parts:  []model.VolumePart{{Suffix: ".cache", Pool: "fast"}},
				}}
			}
			if c.deleteInitiator {
				next.Deleting = &now
			}
			tx.PutResource(&next)
			if c.target {
				target := *replicaOf(t, tx.World)
				target.Deleting = &now
				tx.PutResource(&target)
			}
			if c.deleteVolume {
				d, _ := tx.Definitions.Get("d")
				def := *d
				def.Volumes = slices.Clone(d.Volumes)
				def.Volumes[0].Deleting = &now
				tx.PutDefinition(&def)
			}
		})
		w = destruction.AssumeStopped(w, []string{"d"})
		instruction := desired.Resource(w, mustReplica(t, w, "i")).Volumes[0]
		if instruction.DataElsewhere != c.want || instruction.Delete != (c.deleteInitiator || c.deleteVolume) {
			t.Errorf("%s: instruction is %+v", name, instruction)
		}
		if desired.Resource(w, replicaOf(t, w)).Volumes[0].DataElsewhere {
			t.Errorf("%s: DataElsewhere is set for the target", name)
		}
	}
}

func mustReplica(t *testing.T, w *model.World, node string) *model.Resource {
	t.Helper()
	r, ok := w.Resources.Get("d", node)
	if !ok {
		t.Fatalf("no replica on %s", node)
	}
	return r
}
