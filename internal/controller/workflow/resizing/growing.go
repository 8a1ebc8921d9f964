// Package resizing is the flow by which a replicated volume gets a new size, one step on all nodes
// after the other:
//
//  1. Every node grows the devices below DRBD.
//  2. DRBD's metadata moves to the new ends of the devices.
//  3. Every node zeroes the new part on its own disk, so that all disks have the same there.
//  4. All nodes are told that this is done.
//  5. One node lets DRBD use the new size; no resync follows.
//
// The volume keeps its size until the last step. Where a disk comes, goes or is replaced meanwhile,
// the flow begins again.
package resizing

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "grow volumes", Advance: advance, Online: true, Waits: waits, Foresee: foresee}
}

// steps says what the nodes with a disk do in each step.
func steps(step link.GrowStep) string {
	switch step {
	case link.GrowStorage:
		return "the devices below change on all nodes first"
	case link.GrowMetadata:
		return "DRBD's metadata moves to the new ends of the devices"
	case link.GrowZeroing:
		return "each node zeroes the new part, so that all have the same there"
	case link.GrowZeroed:
		return "all nodes are told that the new part is zeroed"
	case link.GrowUse:
		return "DRBD takes the new size"
	}
	return ""
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, vd := range d.Volumes {
		if vd.Resize != nil {
			out = append(out, waitOf(w, d, vd))
		}
	}
	return out
}

func waitOf(w *model.World, d *model.Definition, vd model.VolumeDefinition) workflow.Wait {
	out := workflow.Wait{Object: describe.VolumeDefinitionName(d.Name, vd.Number), Wanted: fmt.Sprintf("%d KiB", vd.SizeKiB),
		Have: fmt.Sprintf("%d KiB", vd.Resize.FromKiB), Missing: "the size is being changed", Why: steps(vd.Resize.Step)}
	away := replica.DisksAway(w, d.Name)
	switch {
	case len(away) > 0:
		out.Why, out.Fix = "it waits for "+describe.NodeNames(away)+", which cannot be reached", "Start the satellites there."
	case len(replica.ActiveDisks(w, d.Name, vd.Number)) == 0:
		out.Why, out.Fix = "no replica with a disk is active", "Activate one with 'resource activate'."
	default:
		out.Soon = true
	}
	return out
}

// foresee takes the next step of each change of size, once all devices below DRBD have changed.
func foresee(tx *model.Tx, d *model.Definition) bool {
	moved := false
	for _, vd := range d.Volumes {
		if vd.Resize == nil || vd.Resize.Step == link.GrowUse || vd.Deleting != nil {
			continue
		}
		disks := replica.ActiveDisks(tx.World, d.Name, vd.Number)
		leader := grower(tx, disks, vd.Number)
		if leader == "" || desired.DeviceKiB(tx.World, d, vd) == 0 {
			continue
		}
		next := nextStep(*vd.Resize, disksOf(disks, vd.Number), replica.NetKiB(tx.World, d.Name, vd.Number), leader)
		vd.Resize = &next
		tx.PutVolumeDefinition(d.Name, vd)
		moved = true
	}
	return moved
}
