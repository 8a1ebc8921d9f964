package layer

import "github.com/holdfast-storage/holdfast/api/link/v1"

// Goal is the target state of a volume on its node.
//
// The controller's instruction encodes the goal in flags, which GoalOf decodes. If pursuing that goal would
// lose data, a layer requests an intermediate goal; see Output.Goals.
type Goal string

// The goals of a volume.
const (
	// GoalUp makes the volume usable. On a diskless replica, it is accessed over the network.
	GoalUp Goal = "up"
	// GoalIgnoreDisk runs the replica diskless but leaves its former disk untouched, because the disk is
	// about to be used again.
	GoalIgnoreDisk Goal = "ignore-disk"
	// GoalKeepDisk keeps using a disk that is due for removal, until a peer is known to have its data. Only
	// layers request this goal.
	GoalKeepDisk Goal = "keep"
	// GoalDropDisk removes the disk and the layers below the network layer. The replica remains, as a
	// diskless replica.
	GoalDropDisk Goal = "drop"
	// GoalDrain brings up the layers of a volume that is due for deletion once more, because a cache may hold
	// data that must reach another node. Only layers request this goal.
	GoalDrain Goal = "drain"
	// GoalStop removes the device that applications open, and keeps the data.
	GoalStop Goal = "stop"
	// GoalDestroy removes the volume from the node completely.
	GoalDestroy Goal = "destroy"
)

// GoalOf returns the goal that an instruction specifies for a volume.
func GoalOf(r *link.Resource, v *link.Volume) Goal {
	switch {
	case r.Delete || v.Delete:
		return GoalDestroy
	case v.Stop && (r.Inactive || r.DRBD == nil): // DRBD stops a single volume while it stays up
		return GoalStop
	case v.Drop:
		return GoalDropDisk
	case r.Diskless && r.DRBD != nil && r.DRBD.MayKeepDisk:
		return GoalIgnoreDisk
	}
	return GoalUp
}

// RemovesStorage reports whether the goal removes the volume's storage from this node.
func (g Goal) RemovesStorage() bool { return g == GoalDropDisk || g == GoalDestroy }

// Goals maps volume numbers to goals.
type Goals map[int]Goal

// Filter returns the entries that have the given goal.
func (g Goals) Filter(goal Goal) Goals {
	out := Goals{}
	for n, have := range g {
		if have == goal {
			out[n] = have
		}
	}
	return out
}
