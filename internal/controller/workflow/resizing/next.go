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

// advance takes the next step of each change of size. A step begins only with what all nodes with a
// disk have reported about the present instruction.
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
		return // it goes on when one of them is active again
	}
	z, now := *vd.Resize, resizedSoFar(tx, d, vd, disks)
	have := disksOf(disks, vd.Number)
	leader := grower(tx, disks, vd.Number)
	switch {
	case now.done:
		vd.Resize = nil
		tx.PutVolumeDefinition(d.Name, vd)
		return
	case expected(tx, d) || keptApart(disks), z.Node != "" && !stillGrows(tx, disks, z.Node, vd.Number):
		z = again(z)
	case !now.settled:
	case !now.grown, z.Disks != nil && !slices.Equal(z.Disks, have), z.Step != link.GrowStorage && now.grewItself(z):
		z = again(z)
	case z.Step == link.GrowZeroing && now.unmoved != "":
		// Who leads looks at its own metadata alone; so the node whose metadata has stayed leads.
		z.Step, z.Node, z.Disks = link.GrowMetadata, now.unmoved, nil
	case now.ready && now.netKiB != 0 && leader != "":
		z = nextStep(z, have, now.netKiB, leader)
	}
	if !reflect.DeepEqual(z, *vd.Resize) {
		vd.Resize = &z
		tx.PutVolumeDefinition(d.Name, vd)
	}
}

// again begins a change of size from the first step: all nodes hear that before anything
// else happens. What is known of the sizes stays.
func again(z model.Resize) model.Resize {
	return model.Resize{FromKiB: z.FromKiB, NetKiB: z.NetKiB, EndKiB: z.EndKiB}
}

// nextStep is the step after the present step. No step is left out, also where one disk is left: its
// node may still be zeroing for an order from when there were more disks, and only the steps tell when
// that is over.
func nextStep(z model.Resize, disks []string, netKiB int64, leader string) model.Resize {
	z.Node = ""
	switch z.Step {
	case link.GrowStorage:
		if z.NetKiB == 0 || netKiB > z.NetKiB+drbd.MoveKiB {
			z.NetKiB = netKiB
		}
		z.Step, z.Node = link.GrowMetadata, leader
	case link.GrowMetadata:
		z.Step, z.Disks = link.GrowZeroing, disks
	case link.GrowZeroing:
		z.Step = link.GrowZeroed
	default:
		z.Step, z.Node = link.GrowUse, leader
	}
	return z
}

// resized is what the nodes with a disk have reported about their present instructions.
type resized struct {
	// settled tells that all have reported; nothing else counts before.
	settled bool
	// grown tells that all devices below DRBD are large enough, done that DRBD's are.
	grown, done bool
	// ready tells that all have done their part of the present step.
	ready bool
	// unmoved is a node that has nothing to do in a step that it has not done: when the new part is
	// zeroed, DRBD's metadata is still in it there. Empty for none.
	unmoved string
	// netKiB is the size of DRBD's device; 0 where the nodes do not agree.
	netKiB int64
}

func resizedSoFar(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, disks []*model.Resource) resized {
	target := desired.DeviceKiB(tx.World, d, vd)
	out := resized{settled: true, grown: true, done: true, ready: true, netKiB: replica.NetKiB(tx.World, d.Name, vd.Number)}
	for _, r := range disks {
		st, ok := replica.Reported(tx.World, r)
		vs, known := st.Volume(vd.Number)
		if !ok || !known || !tx.Online(r.Node) {
			return resized{}
		}
		out.grown = out.grown && replica.BelowKiB(r, vs) >= desired.LowerKiB(vd, r, target)
		out.done = out.done && replica.LayerKiB(vs, v1.LayerTypeDrbd) >= target
		done := vd.Resize.Step == link.GrowStorage || vs.DRBD != nil && vs.DRBD.Grown == vd.Resize.Step
		out.ready = out.ready && done
		if !done && st.Progress == model.ProgressReady {
			out.unmoved = r.Node
		}
	}
	return out
}

// grewItself tells whether DRBD has let the volume grow meanwhile, as it does where all nodes
// restart and meet again.
func (n resized) grewItself(z model.Resize) bool {
	return z.Step != link.GrowUse && n.netKiB > z.NetKiB+drbd.MoveKiB
}

// disksOf are the identities of the disks of a volume. A disk that was removed and made anew has a new
// identity.
func disksOf(disks []*model.Resource, number int) []string {
	var out []string
	for _, r := range disks {
		v, _ := r.Volume(number)
		out = append(out, fmt.Sprintf("%s/%d/%d", v.UUID, r.Removals, r.Deletions))
	}
	return out
}

// expected tells whether a disk is announced to the peers and not there yet. DRBD cannot
// grow before it is, and it waits until all have settled: so growing comes after it.
func expected(tx *model.Tx, d *model.Definition) bool {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Toggle == model.ToggleAddRequested && r.Deleting == nil {
			return true
		}
	}
	return false
}

// keptApart tells whether a diskful replica is kept from a diskful peer until its node has been told
// of a copy. DRBD cannot grow before they are connected, and a node that waits for that does not count
// as told.
func keptApart(disks []*model.Resource) bool {
	return slices.ContainsFunc(disks, func(r *model.Resource) bool {
		return slices.ContainsFunc(disks, func(o *model.Resource) bool {
			return slices.Contains(r.DRBD.Membership.From(model.ApartNewCopy), o.Node)
		})
	})
}

// stillGrows tells whether the node that was chosen can still run DRBD's resize.
func stillGrows(tx *model.Tx, disks []*model.Resource, node string, number int) bool {
	for _, r := range disks {
		if model.Key(r.Node) == model.Key(node) {
			st, ok := tx.ResourceStatus.Get(r.Definition, r.Node)
			vs, known := st.Volume(number)
			return ok && known && tx.Online(r.Node) && vs.DiskState == drbd.DiskUpToDate
		}
	}
	return false
}

// grower chooses the node that lets DRBD grow: the node that uses the volume, else the up-to-date node
// with the lowest node id. Empty for none.
func grower(tx *model.Tx, disks []*model.Resource, number int) string {
	var best *model.Resource
	used := false
	for _, r := range disks {
		st, _ := tx.ResourceStatus.Get(r.Definition, r.Node)
		if vs, ok := st.Volume(number); !ok || vs.DiskState != drbd.DiskUpToDate {
			continue
		}
		inUse := st.InUse != nil && *st.InUse
		if best == nil || inUse && !used || inUse == used && r.DRBD.NodeID < best.DRBD.NodeID {
			best, used = r, inUse
		}
	}
	if best == nil {
		return ""
	}
	return best.Node
}
