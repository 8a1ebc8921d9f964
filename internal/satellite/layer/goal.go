package layer

import "github.com/holdfast-storage/holdfast/api/link/v1"

// Goal is what is to become of a volume on its node.
//
// The controller's instruction says it in flags, which GoalOf reads. A layer that finds data
// which would be lost asks for another goal first, see Output.Goals.
type Goal string

// Goals.
const (
	// GoalUp: the volume can be used, on a diskless replica over the network.
	GoalUp Goal = "up"
	// GoalSpare: the replica is without a disk, and the disk that it had stays as it is: it is
	// about to be used again.
	GoalSpare Goal = "spare"
	// GoalKeep: the disk is to go, but stays in use as long as no peer is known to have its data.
	// Layers ask for it.
	GoalKeep Goal = "keep"
	// GoalDrop: the disk goes, with the layers below the network. The replica stays.
	GoalDrop Goal = "drop"
	// GoalDrain: the volume is to go, but its layers are brought up once more, as a cache may hold
	// data that has to get to another node. Layers ask for it.
	GoalDrain Goal = "drain"
	// GoalDestroy: all that the node has of the volume goes.
	GoalDestroy Goal = "destroy"
)

// GoalOf is the goal that an instruction has for a volume.
func GoalOf(r *link.Resource, v *link.Volume) Goal {
	switch {
	case r.Delete || v.Delete:
		return GoalDestroy
	case v.Drop:
		return GoalDrop
	case r.Diskless && r.DRBD != nil && r.DRBD.MayKeep:
		return GoalSpare
	}
	return GoalUp
}

// Goes tells whether the storage of the volume on this node is given up.
func (g Goal) Goes() bool { return g == GoalDrop || g == GoalDestroy }

// Goals are goals by volume number.
type Goals map[int]Goal

// With has the volumes of one goal.
func (g Goals) With(goal Goal) Goals {
	out := Goals{}
	for n, have := range g {
		if have == goal {
			out[n] = have
		}
	}
	return out
}
