package lifecycle

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Resizing returns the workflow that resizes a replicated volume. Each step completes on all nodes before
// the next step starts:
//
//  1. Every node grows the devices below DRBD.
//  2. The DRBD metadata moves to the new end of each device.
//  3. Every node zeroes the new area on its own disk, so that all disks are identical there.
//  4. All nodes are notified that zeroing is complete.
//  5. One node makes DRBD use the new size, without a resync.
//
// The volume keeps its size until the last step. If a disk is added, removed or replaced in the meantime, the
// workflow starts over.
func Resizing() operation.Workflow {
	return operation.Workflow{
		Name:            "grow volumes",
		Advance:         advanceResizes,
		DependsOnOnline: true,
		Waits:           resizeWaits,
		Simulate:        simulateResizes,
	}
}

// describeStep describes what the diskful nodes do in a step.
func describeStep(step link.GrowStep) string {
	switch step {
	case link.GrowStorage:
		return "the backing devices are resized on all nodes first"
	case link.GrowMetadata:
		return "the DRBD metadata is moving to the new end of each device"
	case link.GrowZeroing:
		return "each node is zeroing the new area, so that all replicas are identical there"
	case link.GrowZeroed:
		return "all nodes are being notified that the new area is zeroed"
	case link.GrowUse:
		return "DRBD is switching to the new size"
	}
	return ""
}

func resizeWaits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for _, vd := range d.Volumes {
		if vd.Resize != nil {
			out = append(out, resizeWait(w, d, vd))
		}
	}
	return out
}

func resizeWait(w *model.World, d *model.Definition, vd model.VolumeDefinition) operation.Wait {
	out := operation.Wait{
		Object:   describe.VolumeDefinitionName(d.Name, vd.Number),
		Desired:  fmt.Sprintf("%d KiB", vd.SizeKiB),
		Observed: fmt.Sprintf("%d KiB", vd.Resize.FromKiB),
		Missing:  "the size is being changed",
		Reason:   describeStep(vd.Resize.Step),
	}
	offline := replica.OfflineDiskfulNodes(w, d.Name)
	switch {
	case len(offline) > 0:
		out.Reason, out.Correction = "it is waiting for "+describe.NodeNames(offline)+", which cannot be reached",
			"Start the satellites on those nodes."
	case len(replica.ActiveDisks(w, d.Name, vd.Number)) == 0:
		out.Reason, out.Correction = "no diskful replica is active", "Activate one with 'resource activate'."
	default:
		out.EndsSoon = true
	}
	return out
}

// simulateResizes takes the next step of each resize, assuming that all devices below DRBD have been resized.
func simulateResizes(tx *model.Tx, d *model.Definition) bool {
	advanced := false
	for _, vd := range d.Volumes {
		if vd.Resize == nil || vd.Resize.Step == link.GrowUse || vd.Deleting != nil {
			continue
		}
		disks := replica.ActiveDisks(tx.World, d.Name, vd.Number)
		coordinator := chooseCoordinator(tx, disks, vd.Number)
		if coordinator == "" || desired.DeviceKiB(tx.World, d, vd) == 0 {
			continue
		}
		next := nextStep(*vd.Resize, diskIdentities(disks, vd.Number),
			replica.NetKiB(tx.World, d.Name, vd.Number), coordinator)
		vd.Resize = &next
		tx.PutVolumeDefinition(d.Name, vd)
		advanced = true
	}
	return advanced
}
