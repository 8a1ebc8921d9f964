package rules

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	oldKiB = int64(1 << 20)
	newKiB = int64(2 << 20)
)

// replicatedPair returns a World with a volume that is being grown on two online nodes.
func replicatedPair(t *testing.T) *model.World {
	return applyChange(t, model.NewWorld(), func(tx *model.Tx) {
		tx.PutDefinition(&model.Definition{
			Name:  "d",
			UUID:  "d",
			Stack: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
			Props: map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "false"},
			Volumes: []model.VolumeDefinition{{Number: 0, UUID: "vd", SizeKiB: newKiB, Minor: 1000, Initialized: true,
				Resize: &model.Resize{FromKiB: oldKiB, NetKiB: oldKiB}}},
		})
		for i, n := range []string{"a", "b"} {
			tx.PutNode(&model.Node{Name: n, UUID: n, Type: model.NodeSatellite})
			tx.SetNodeStatus(&model.NodeStatus{Node: n, State: model.ConnOnline})
			tx.PutPool(&model.Pool{Node: n, Name: "p", Kind: v1.ProviderKindLvmThin})
			tx.PutResource(&model.Resource{
				Definition: "d",
				Node:       n,
				UUID:       "r" + n,
				Stack:      []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
				DRBD:       &model.ReplicaDRBD{NodeID: i, Ports: []int{7000}, PeerSlots: 7},
				Volumes:    []model.Volume{{Number: 0, UUID: "v" + n, Pool: "p", Created: true}},
			})
		}
	})
}

// reportSizes makes a node report its device sizes, for its current instruction or for an older one.
func reportSizes(t *testing.T, w *model.World, node string, backing, device int64, inUse, current bool) *model.World {
	return applyChange(t, w, func(tx *model.Tx) {
		r, _ := tx.Resources.Get("d", node)
		fingerprint := "older"
		if current {
			fingerprint = desired.Resource(tx.World, r).Fingerprint
		}
		var grown link.GrowStep
		if grow := desired.Resource(tx.World, r).DRBD.Volumes[0].Grow; current && grow != nil {
			grown = grow.Step
		}
		tx.SetResourceStatus(&model.ResourceStatus{
			Definition:  "d",
			Node:        node,
			Fingerprint: fingerprint,
			Progress:    model.ProgressReady,
			InUse:       &inUse,
			Volumes: []model.VolumeStatus{{
				Number:    0,
				UsableKiB: device,
				DiskState: drbd.DiskUpToDate,
				DRBD:      &link.DRBDVolumeReport{Grown: grown},
				Layers: []model.LayerStatus{
					{Layer: v1.LayerTypeDrbd, UsableKiB: device}, {Layer: v1.LayerTypeStorage, UsableKiB: backing}},
			}},
		})
	})
}

func resizeOf(t *testing.T, w *model.World) *model.Resize {
	t.Helper()
	d, ok := w.Definitions.Get("d")
	if !ok {
		t.Fatal("the definition is gone")
	}
	return d.Volumes[0].Resize
}

// stepOn returns the resize step in a node's instruction, followed by a star if the node leads the step.
func stepOn(w *model.World, node string) string {
	r, _ := w.Resources.Get("d", node)
	switch g := desired.Resource(w, r).DRBD.Volumes[0].Grow; {
	case g == nil:
		return ""
	case g.IsLeader:
		return string(g.Step) + "*"
	default:
		return string(g.Step)
	}
}

// A resize step starts only after every node has reported the previous step, regardless of the order of the
// reports. Steps that one node performs for all run on the node where the volume is in use.
func TestResizeSteps(t *testing.T) {
	grownBackingKiB := desired.BackingKiB(model.VolumeDefinition{Number: 0},
		&model.Resource{DRBD: &model.ReplicaDRBD{PeerSlots: 7}}, newKiB)
	for _, order := range [][]string{{"a", "b"}, {"b", "a"}} {
		for _, primary := range []string{"", "a", "b"} {
			t.Run(fmt.Sprint(order, "used on ", primary), func(t *testing.T) {
				w := replicatedPair(t)
				leader := cmp.Or(primary, "a")
				report := func(node string, backing, device int64, current bool) {
					w = reportSizes(t, w, node, backing, device, node == primary, current)
				}
				expect := func(step link.GrowStep, leads bool) {
					t.Helper()
					for _, n := range []string{"a", "b"} {
						want := string(step)
						if leads && n == leader {
							want += "*"
						}
						if got := stepOn(w, n); got != want {
							t.Fatalf("node %s has step %q, want %q", n, got, want)
						}
					}
				}
				report("a", grownBackingKiB, oldKiB, false)
				report("b", grownBackingKiB, oldKiB, false)
				report(order[0], grownBackingKiB, oldKiB, true)
				report(order[1], grownBackingKiB-4, oldKiB, true)
				expect(link.GrowStorage, false)
				report(order[1], grownBackingKiB, oldKiB, true)
				for _, s := range []link.GrowStep{link.GrowMetadata, link.GrowZeroing, link.GrowZeroed} {
					expect(s, s == link.GrowMetadata)
					report(order[0], grownBackingKiB, oldKiB, true)
					expect(s, s == link.GrowMetadata)
					report(order[1], grownBackingKiB, oldKiB, true)
				}
				expect(link.GrowUse, true)
				report(order[0], grownBackingKiB, newKiB, true)
				if resizeOf(t, w) == nil {
					t.Fatal("done before both nodes have the new size")
				}
				report(order[1], grownBackingKiB, newKiB, true)
				if got := resizeOf(t, w); got != nil || stepOn(w, "a")+stepOn(w, "b") != "" {
					t.Errorf("resize is %+v after both nodes have the new size", got)
				}
			})
		}
	}
}

// DRBD is not instructed to grow while a replica has requested a disk, and a pending step is withdrawn,
// because the new disk waits until its peers have no pending work.
func TestResizeWaitsForRequestedDisk(t *testing.T) {
	grownBackingKiB := desired.BackingKiB(model.VolumeDefinition{Number: 0},
		&model.Resource{DRBD: &model.ReplicaDRBD{PeerSlots: 7}}, newKiB)
	w := replicatedPair(t)
	for range 2 {
		for _, n := range []string{"a", "b"} {
			w = reportSizes(t, w, n, grownBackingKiB, oldKiB, false, true)
		}
	}
	if stepOn(w, "a") == "" {
		t.Fatal("no node is instructed to grow")
	}
	putThirdReplica := func(toggle model.Toggle) {
		w = applyChange(t, w, func(tx *model.Tx) {
			tx.PutNode(&model.Node{Name: "c", UUID: "c", Type: model.NodeSatellite})
			tx.SetNodeStatus(&model.NodeStatus{Node: "c", State: model.ConnOnline})
			tx.PutPool(&model.Pool{Node: "c", Name: "p", Kind: v1.ProviderKindLvmThin})
			tx.PutResource(&model.Resource{
				Definition: "d",
				Node:       "c",
				UUID:       "rc",
				Diskless:   model.DRBDDiskless,
				Toggle:     toggle,
				Stack:      []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
				DRBD:       &model.ReplicaDRBD{NodeID: 2, Ports: []int{7000}, PeerSlots: 7},
				Volumes:    []model.Volume{{Number: 0, UUID: "vc", Pool: "p"}},
			})
		})
	}
	putThirdReplica(model.ToggleAddRequested)
	if got := resizeOf(t, w); got == nil || got.Coordinator != "" || stepOn(w, "a") != "" {
		t.Errorf("while a disk is requested the resize is %+v", got)
	}
	putThirdReplica(model.ToggleNone)
	for _, n := range []string{"a", "b"} {
		w = reportSizes(t, w, n, grownBackingKiB, oldKiB, false, true)
	}
	if got := resizeOf(t, w); got == nil || got.Coordinator != "a" {
		t.Errorf("afterwards the resize is %+v", got)
	}
}

// A node that was offline is not instructed to grow until its peers have reconnected to it, which they do
// once it has no pending work.
func TestResizeWaitsForIsolationToEnd(t *testing.T) {
	grownBackingKiB := desired.BackingKiB(model.VolumeDefinition{Number: 0},
		&model.Resource{DRBD: &model.ReplicaDRBD{PeerSlots: 7}}, newKiB)
	w := replicatedPair(t)
	w = applyChange(t, w, func(tx *model.Tx) {
		r, _ := tx.Resources.Get("d", "b")
		next, drbdState := *r, *r.DRBD
		drbdState.Membership.Isolated, next.DRBD = []model.Isolation{{
			Node:   "a",
			Reason: model.IsolationUnawareOfNewReplica,
		}}, &drbdState
		tx.PutResource(&next)
		tx.SetNodeStatus(&model.NodeStatus{Node: "a", State: model.ConnOffline})
	})
	w = reportSizes(t, w, "b", grownBackingKiB, oldKiB, false, true)
	w = applyChange(t, w, func(tx *model.Tx) {
		tx.SetNodeStatus(&model.NodeStatus{Node: "a", State: model.ConnOnline})
	})
	w = reportSizes(t, w, "a", grownBackingKiB, oldKiB, true, true)
	if got := resizeOf(t, w); got == nil || got.Coordinator != "" {
		t.Fatalf("resize is %+v before all nodes are connected", got)
	}
	if r, _ := w.Resources.Get("d", "b"); len(peersUnawareOfNewReplica(r)) > 0 {
		t.Fatalf("b is still isolated from %v", peersUnawareOfNewReplica(r))
	}
	w = reportSizes(t, w, "b", grownBackingKiB, oldKiB, false, true)
	if got := resizeOf(t, w); got == nil || got.Coordinator != "a" {
		t.Errorf("resize is %+v, want node a", got)
	}
}
