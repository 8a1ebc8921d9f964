package resizing

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advance takes the next step of each resize. A step starts only after all diskful nodes have reported on
// their current instruction.
func advance(tx *model.Tx, d *model.Definition) {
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
	leader := chooseLeader(tx, disks, vd.Number)
	switch {
	case reported.done:
		vd.Resize = nil
		tx.PutVolumeDefinition(d.Name, vd)
		return
	case hasAnnouncedDisk(tx, d) || hasIsolatedDisks(disks),
		resize.Node != "" && !canStillLead(tx, disks, resize.Node, vd.Number):
		resize = restart(resize)
	case !reported.settled:
	case !reported.grown, resize.Disks != nil && !slices.Equal(resize.Disks, identities),
		resize.Step != link.GrowStorage && reported.grewImplicitly(resize):
		resize = restart(resize)
	case resize.Step == link.GrowZeroing && reported.unmoved != "":
		// The leader checks only its own metadata, so the node whose metadata has not moved must lead.
		resize.Step, resize.Node, resize.Disks = link.GrowMetadata, reported.unmoved, nil
	case reported.ready && reported.netKiB != 0 && leader != "":
		resize = nextStep(resize, identities, reported.netKiB, leader)
	}
	if !reflect.DeepEqual(resize, *vd.Resize) {
		vd.Resize = &resize
		tx.PutVolumeDefinition(d.Name, vd)
	}
}

// restart returns a resize reset to its first step, which all nodes must acknowledge before anything else
// happens. The known sizes are kept.
func restart(resize model.Resize) model.Resize {
	return model.Resize{FromKiB: resize.FromKiB, NetKiB: resize.NetKiB, EndKiB: resize.EndKiB}
}

// nextStep returns the resize advanced by one step. No step is skipped even if only one disk is left: its
// node may still be zeroing for an instruction from when there were more disks, and only the steps reveal
// when that has finished.
func nextStep(resize model.Resize, disks []string, netKiB int64, leader string) model.Resize {
	resize.Node = ""
	switch resize.Step {
	case link.GrowStorage:
		if resize.NetKiB == 0 || netKiB > resize.NetKiB+drbd.MoveKiB {
			resize.NetKiB = netKiB
		}
		resize.Step, resize.Node = link.GrowMetadata, leader
	case link.GrowMetadata:
		resize.Step, resize.Disks = link.GrowZeroing, disks
	case link.GrowZeroing:
		resize.Step = link.GrowZeroed
	default:
		resize.Step, resize.Node = link.GrowUse, leader
	}
	return resize
}

// progress summarizes what the diskful nodes have reported about their current instructions.
type progress struct {
	// settled is set if all nodes have reported. The other fields are meaningless otherwise.
	settled bool
	// grown is set if all backing devices are large enough, and done if all DRBD devices are.
	grown, done bool
	// ready is set if all nodes have completed the current step.
	ready bool
	// unmoved is a node that is idle although it has not completed the current step, or "". During zeroing,
	// this means that its DRBD metadata is still in the new area.
	unmoved string
	// netKiB is the size of the DRBD device, or 0 if the nodes disagree.
	netKiB int64
}

func collectProgress(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, disks []*model.Resource) progress {
	target := desired.DeviceKiB(tx.World, d, vd)
	out := progress{
		settled: true,
		grown:   true,
		done:    true,
		ready:   true,
		netKiB:  replica.NetKiB(tx.World, d.Name, vd.Number),
	}
	for _, r := range disks {
		st, ok := replica.CurrentStatus(tx.World, r)
		vs, known := st.Volume(vd.Number)
		if !ok || !known || !tx.Online(r.Node) {
			return progress{}
		}
		out.grown = out.grown && replica.BackingKiB(r, vs) >= desired.BackingKiB(vd, r, target)
		out.done = out.done && replica.LayerKiB(vs, v1.LayerTypeDrbd) >= target
		done := vd.Resize.Step == link.GrowStorage || (vs.DRBD != nil && vs.DRBD.Grown == vd.Resize.Step)
		out.ready = out.ready && done
		if !done && st.Progress == model.ProgressReady {
			out.unmoved = r.Node
		}
	}
	return out
}

// grewImplicitly reports whether DRBD has grown the volume in the meantime, as it does when all nodes restart
// and reconnect.
func (n progress) grewImplicitly(resize model.Resize) bool {
	return resize.Step != link.GrowUse && n.netKiB > resize.NetKiB+drbd.MoveKiB
}

// diskIdentities returns the identities of a volume's disks. A disk that was removed and recreated has a new
// identity.
func diskIdentities(disks []*model.Resource, number int) []string {
	var out []string
	for _, r := range disks {
		v, _ := r.Volume(number)
		out = append(out, fmt.Sprintf("%s/%d/%d", v.UUID, r.Removals, r.Deletions))
	}
	return out
}

// hasAnnouncedDisk reports whether a disk has been announced to the peers but does not exist yet. DRBD cannot
// grow until the disk exists, and the disk waits until all nodes have settled, so the resize must come after
// it.
func hasAnnouncedDisk(tx *model.Tx, d *model.Definition) bool {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Toggle == model.ToggleAddRequested && r.Deleting == nil {
			return true
		}
	}
	return false
}

// hasIsolatedDisks reports whether a diskful replica is isolated from a diskful peer that does not know about
// a new replica. DRBD cannot grow until they are connected, and a node that is waiting to grow does not count
// as having applied its instruction.
func hasIsolatedDisks(disks []*model.Resource) bool {
	return slices.ContainsFunc(disks, func(r *model.Resource) bool {
		return slices.ContainsFunc(disks, func(o *model.Resource) bool {
			return slices.Contains(r.DRBD.Membership.IsolatedFrom(model.IsolationNewReplica), o.Node)
		})
	})
}

// canStillLead reports whether the chosen leader can still run the DRBD resize.
func canStillLead(tx *model.Tx, disks []*model.Resource, node string, number int) bool {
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

// chooseLeader returns the node that runs the DRBD resize: the node that uses the volume, or else the
// UpToDate node with the lowest node ID. It returns "" if no node is UpToDate.
func chooseLeader(tx *model.Tx, disks []*model.Resource, number int) string {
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
