package needs

import (
	"github.com/holdfast-storage/holdfast/internal/drbd"
	"github.com/holdfast-storage/holdfast/internal/model"
	"github.com/holdfast-storage/holdfast/internal/resource/replica"
	"github.com/holdfast-storage/holdfast/internal/status/show"
)

// Failure is what would follow if a node failed now. Each resource is named once, where it
// is worst.
type Failure struct {
	// NoData resources have their only good copy there, or have a disk there and no good copy in reach.
	NoData []string
	// NoQuorum resources have good copies elsewhere that could not be written to: too few
	// nodes would see each other.
	NoQuorum []string
	// LastCopy resources would be left with one good copy.
	LastCopy []string
	// InUse resources are in use there: what uses them has to be started elsewhere.
	InUse []string
}

// IfFails says what would follow if a node failed now.
func IfFails(w *model.World, node string) Failure {
	return Fails(w, node, func(d *model.Definition) Health { return Judge(w, d) })
}

// Fails is IfFails for those who have judged the resources already.
func Fails(w *model.World, node string, judge func(*model.Definition) Health) Failure {
	var out Failure
	for r := range w.ResourcesOn(node) {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok || d.Deleting != nil || r.Deleting != nil {
			continue
		}
		if replica.InUse(w, r) {
			out.InUse = append(out.InUse, d.Name)
		}
		h := judge(d)
		left := h.Good
		if h.Copies[r.Node] == CopyGood {
			left--
		}
		switch {
		case h.Good == 0 && r.Diskless == model.Diskful:
			// It cannot be used now, and this disk may be its only way back.
			out.NoData = append(out.NoData, d.Name)
		case h.Good == 0:
			// It cannot be used now, whatever this node does.
		case left == 0:
			out.NoData = append(out.NoData, d.Name)
		case losesQuorum(w, d, h, r.Node):
			out.NoQuorum = append(out.NoQuorum, d.Name)
		case left == 1 && h.Good > 1:
			out.LastCopy = append(out.LastCopy, d.Name)
		}
	}
	return out
}

// losesQuorum tells whether too few nodes would be left to write to a resource. With exactly
// half of the disks, those without a disk decide.
func losesQuorum(w *model.World, d *model.Definition, h Health, without string) bool {
	if !replica.Replicated(d) {
		return false
	}
	quorum, _ := w.Prop(d, replica.KeyQuorum)
	if quorum != drbd.QuorumMajority {
		return false
	}
	disks, left, helpers, helping := 0, 0, 0, 0
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting != nil || r.Inactive {
			continue
		}
		there := model.Key(r.Node) != model.Key(without) && (show.Online(w, r.Node) || h.Copies[r.Node] == CopyGood)
		if replica.HasDisk(r) {
			disks++
			if there {
				left++
			}
			continue
		}
		helpers++
		if there {
			helping++
		}
	}
	return 2*left < disks || 2*left == disks && 2*helping <= helpers
}
