package lifecycle

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advanceResizes takes the next step of each resize. A step starts only after all diskful nodes have reported on
// their current instruction.
func advanceResizes(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	for _, vd := range d.Volumes {
		if vd.Resize != nil {
			advanceVolume(tx, d, vd)
		}
	}
}

func advanceVolume(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition) {
	if len(replica.VolumeDisks(tx.World, d.Name, vd.Number)) == 0 {
		vd.Resize = nil
		tx.PutVolumeDefinition(d.Name, vd)
		return
	}
	disks := replica.ActiveDisks(tx.World, d.Name, vd.Number)
	if len(disks) == 0 {
		return // resumes when a replica is reactivated
	}
	resize, reported := *vd.Resize, collectProgress(tx, d, vd, disks)
	identities := diskIdentities(disks, vd.Number)
	coordinator := chooseCoordinator(tx, disks, vd.Number)
	switch {
	case reported.drbdGrown:
		vd.Resize = nil
		tx.PutVolumeDefinition(d.Name, vd)
		return
	case hasRequestedDisk(tx, d) || hasIsolatedDisks(disks),
		resize.Coordinator != "" && !canStillCoordinate(tx, disks, resize.Coordinator, vd.Number):
		resize = resetToFirstStep(resize)
	case !reported.allReported: // wait for the other replicas
	case !reported.backingGrown, resize.DiskUUIDs != nil && !slices.Equal(resize.DiskUUIDs, identities),
		resize.Step != link.GrowStorage && reported.grewImplicitly(resize):
		resize = resetToFirstStep(resize)
	case resize.Step == link.GrowZeroing && reported.stuckNode != "":
		// The coordinator checks only its own metadata, so the node whose metadata has not moved must become
		// the coordinator.
		resize.Step, resize.Coordinator, resize.DiskUUIDs = link.GrowMetadata, reported.stuckNode, nil
	case reported.stepDone && reported.netKiB != 0 && coordinator != "":
		resize = nextStep(resize, identities, reported.netKiB, coordinator)
	}
	if !reflect.DeepEqual(resize, *vd.Resize) {
		vd.Resize = &resize
		tx.PutVolumeDefinition(d.Name, vd)
	}
}

// resetToFirstStep returns a resize reset to its first step, which all nodes must acknowledge before anything
// else happens. The known sizes are kept.
func resetToFirstStep(resize model.Resize) model.Resize {
	return model.Resize{FromKiB: resize.FromKiB, NetKiB: resize.NetKiB, PreviousEndKiB: resize.PreviousEndKiB}
}

// nextStep returns the resize advanced by one step. No step is skipped even if only one disk is left: its
// node may still be zeroing for an instruction from when there were more disks, and only the steps reveal
// when that has finished.
func nextStep(resize model.Resize, disks []string, netKiB int64, coordinator string) model.Resize {
	resize.Coordinator = ""
	switch resize.Step {
	case link.GrowStorage:
		if resize.NetKiB == 0 || netKiB > resize.NetKiB+drbd.MinGrowthKiB {
			resize.NetKiB = netKiB
		}
		resize.Step, resize.Coordinator = link.GrowMetadata, coordinator
	case link.GrowMetadata:
		resize.Step, resize.DiskUUIDs = link.GrowZeroing, disks
	case link.GrowZeroing:
		resize.Step = link.GrowZeroed
	default:
		resize.Step, resize.Coordinator = link.GrowUse, coordinator
	}
	return resize
}

// progress summarizes what the diskful nodes have reported about their current instructions.
type progress struct {
	// allReported is set if all nodes have reported. The other fields are meaningless otherwise.
	allReported bool
	// backingGrown is set if all backing devices are large enough, and drbdGrown if all DRBD devices are.
	backingGrown, drbdGrown bool
	// stepDone is set if all nodes have completed the current step.
	stepDone bool
	// stuckNode is a node that is idle although it has not completed the current step, or "". During zeroing,
	// this means that its DRBD metadata is still in the new area.
	stuckNode string
	// netKiB is the size of the DRBD device, or 0 if the nodes disagree.
	netKiB int64
}

func collectProgress(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, disks []*model.Resource) progress {
	target := desired.DeviceKiB(tx.World, d, vd)
	out := progress{
		allReported:  true,
		backingGrown: true,
		drbdGrown:    true,
		stepDone:     true,
		netKiB:       replica.NetKiB(tx.World, d.Name, vd.Number),
	}
	for _, r := range disks {
		st, ok := replica.CurrentStatus(tx.World, r)
		vs, known := st.Volume(vd.Number)
		if !ok || !known || !tx.Online(r.Node) {
			return progress{}
		}
		out.backingGrown = out.backingGrown && replica.BackingKiB(r, vs) >= desired.BackingKiB(vd, r, target)
		out.drbdGrown = out.drbdGrown && replica.LayerKiB(vs, v1.LayerTypeDrbd) >= target
		done := vd.Resize.Step == link.GrowStorage || (vs.DRBD != nil && vs.DRBD.Grown == vd.Resize.Step)
		out.stepDone = out.stepDone && done
		if !done && st.Progress == model.ProgressReady {
			out.stuckNode = r.Node
		}
	}
	return out
}

// grewImplicitly reports whether DRBD has grown the volume in the meantime, as it does when all nodes restart
// and reconnect.
func (n progress) grewImplicitly(resize model.Resize) bool {
	return resize.Step != link.GrowUse && n.netKiB > resize.NetKiB+drbd.MinGrowthKiB
}

// diskIdentities returns the identities of a volume's disks. A disk that was removed and recreated has a new
// identity.
func diskIdentities(disks []*model.Resource, number int) []string {
	var out []string
	for _, r := range disks {
		v, _ := r.Volume(number)
		out = append(out, fmt.Sprintf("%s/%d/%d", v.UUID, r.DiskRemovalCount, r.DeletionCount))
	}
	return out
}

// hasRequestedDisk reports whether a replica has requested a disk that does not exist yet. DRBD cannot grow
// until the disk exists, and the disk is not created while any node has pending work, so the resize must come
// after it.
func hasRequestedDisk(tx *model.Tx, d *model.Definition) bool {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Toggle == model.ToggleAddRequested && r.Deleting == nil {
			return true
		}
	}
	return false
}

// hasIsolatedDisks reports whether a diskful replica is isolated from a diskful peer that does not know about
// a new replica. DRBD cannot grow until they are connected. The isolation in turn ends only when the peer has
// no pending work, so the peer must not be instructed to grow yet.
func hasIsolatedDisks(disks []*model.Resource) bool {
	return slices.ContainsFunc(disks, func(r *model.Resource) bool {
		return slices.ContainsFunc(disks, func(o *model.Resource) bool {
			return slices.Contains(r.DRBD.Membership.IsolatedFrom(model.IsolationUnawareOfNewReplica), o.Node)
		})
	})
}

// canStillCoordinate reports whether the chosen coordinator can still run the DRBD resize.
func canStillCoordinate(tx *model.Tx, disks []*model.Resource, node string, number int) bool {
	for _, r := range disks {
		if model.Key(r.Node) == model.Key(node) {
			st, ok := tx.ResourceStatus.Get(r.Definition, r.Node)
			vs, known := st.Volume(number)
			reported := ok && known && tx.Online(r.Node)
			return reported && vs.DiskState == drbd.DiskUpToDate
		}
	}
	return false
}

// chooseCoordinator returns the node that runs the DRBD resize for all nodes: the node that uses the volume,
// or else the UpToDate node with the lowest node ID. It returns "" if no node is UpToDate.
func chooseCoordinator(tx *model.Tx, disks []*model.Resource, number int) string {
	var best *model.Resource
	bestInUse := false
	for _, r := range disks {
		st, _ := tx.ResourceStatus.Get(r.Definition, r.Node)
		if vs, ok := st.Volume(number); !ok || vs.DiskState != drbd.DiskUpToDate {
			continue
		}
		inUse := st.InUse != nil && *st.InUse
		winsByUse := inUse && !bestInUse
		winsByID := best != nil && inUse == bestInUse && r.DRBD.NodeID < best.DRBD.NodeID
		if best == nil || winsByUse || winsByID {
			best, bestInUse = r, inUse
		}
	}
	if best == nil {
		return ""
	}
	return best.Node
}
