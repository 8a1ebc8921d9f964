package alerts

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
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
	var out Failure
	for r := range w.ResourcesOn(node) {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok || d.Deleting != nil || r.Deleting != nil {
			continue
		}
		if replica.InUse(w, r) {
			out.InUse = append(out.InUse, d.Name)
		}
		switch lossOf(w, d, Judge(w, d), r) {
		case lossData:
			out.NoData = append(out.NoData, d.Name)
		case lossQuorum:
			out.NoQuorum = append(out.NoQuorum, d.Name)
		case lossSpare:
			out.LastCopy = append(out.LastCopy, d.Name)
		case lossNone:
		}
	}
	return out
}

// Risk counts the resources that would stop if a node failed now; see Failure.
type Risk struct{ NoData, NoQuorum int }

// Risks gives the risk of all nodes by their keys, from what Look has answered.
func Risks(w *model.World, healths map[*model.Definition]Health) map[string]Risk {
	out := map[string]Risk{}
	for d, h := range healths {
		if 2*(h.Good-1) > len(h.Copies) {
			// A majority of good copies is left, whichever node fails.
			continue
		}
		for _, m := range h.members {
			loss := lossOf(w, d, h, m.Resource)
			if m.Deleting != nil || loss != lossData && loss != lossQuorum {
				continue
			}
			key := model.Key(m.Node)
			risk := out[key]
			if loss == lossData {
				risk.NoData++
			} else {
				risk.NoQuorum++
			}
			out[key] = risk
		}
	}
	return out
}

// loss is what a resource loses with one of its replicas.
type loss int

const (
	lossNone loss = iota
	// lossSpare leaves one good copy.
	lossSpare
	lossQuorum
	lossData
)

func lossOf(w *model.World, d *model.Definition, h Health, r *model.Resource) loss {
	left := h.Good
	if h.Copies[r.Node] == CopyGood {
		left--
	}
	switch {
	case slices.Contains(h.Unreplicated, r.Node):
		return lossData
	case h.Good == 0 && r.Diskless == model.Diskful:
		// It cannot be used now, and this disk may be its only way back.
		return lossData
	case h.Good == 0:
		// It cannot be used now, whatever this node does.
		return lossNone
	case left == 0:
		return lossData
	case outvoted(h, r) && needsMajority(w, d):
		return lossQuorum
	case left == 1 && h.Good > 1:
		return lossSpare
	}
	return lossNone
}

func needsMajority(w *model.World, d *model.Definition) bool {
	if !replica.Replicated(d) {
		return false
	}
	quorum, _ := w.Prop(d, replica.KeyQuorum)
	return quorum == drbd.QuorumMajority
}

// outvoted tells whether the other replicas would have no majority. With exactly half of the
// disks, the replicas without a disk decide.
func outvoted(h Health, without *model.Resource) bool {
	disks, left, helpers, helping := 0, 0, 0, 0
	for _, m := range h.members {
		if m.Deleting != nil || m.Inactive {
			continue
		}
		there := m.Node != without.Node && (m.online || h.Copies[m.Node] == CopyGood)
		if replica.HasDisk(m.Resource) {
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
