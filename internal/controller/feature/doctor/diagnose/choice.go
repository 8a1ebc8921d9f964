package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// offerSurvivors lets the user choose the split-brain survivor, whose data is kept, if the data has diverged.
func (d *doctor) offerSurvivors() {
	if !slices.ContainsFunc(d.pairs, func(p *pair) bool { return p.hasConflict() }) {
		return
	}
	var candidates []*NodeFacts
	for i := range d.facts.Nodes {
		if n := &d.facts.Nodes[i]; d.canSurvive(n) {
			candidates = append(candidates, n)
		}
	}
	// Among nodes with the same data, prefer a node that is in use.
	slices.SortStableFunc(candidates, func(a, b *NodeFacts) int {
		return -cmp.Compare(survivorPriority(a), survivorPriority(b))
	})
	for _, n := range candidates {
		if slices.ContainsFunc(d.out.Choices, func(c v1.DoctorChoice) bool {
			return slices.Contains(c.SameData, n.Node)
		}) {
			continue
		}
		if c := d.choiceFor(n); len(c.Victims) > 0 {
			d.out.Choices = append(d.out.Choices, c)
		}
	}
	slices.SortFunc(d.out.Choices, func(a, b v1.DoctorChoice) int { return cmp.Compare(a.Survivor, b.Survivor) })
}

func survivorPriority(n *NodeFacts) int {
	if n.inUse() {
		return 1
	}
	return 0
}

// hasConflict reports whether DRBD refuses to connect the two nodes because of their data, and discarding the
// data on one side would let them connect.
func (p *pair) hasConflict() bool {
	bothRunning := p.a.Running && p.b.Running
	diverged := p.relation == relationSplitBrain || p.relation == relationPossibleSplitBrain
	return p.isStandAlone() && bothRunning && diverged
}

func (p *pair) includes(n *NodeFacts) bool { return p.a == n || p.b == n }

func (p *pair) other(n *NodeFacts) *NodeFacts {
	if p.a == n {
		return p.b
	}
	return p.a
}

// canSurvive reports whether n can be the split-brain survivor. Its data must be usable, and no other
// reachable node may have strictly newer or unrelated data.
func (d *doctor) canSurvive(n *NodeFacts) bool {
	running := n.Reachable && n.Running
	if n.Diskless || !running || len(n.Volumes) == 0 {
		return false
	}
	for _, v := range n.Volumes {
		if v.Disk == drbd.DiskInconsistent || v.Disk == drbd.DiskDiskless || v.Disk == drbd.DiskFailed {
			return false
		}
	}
	inConflict := false
	for _, p := range d.pairs {
		if !p.includes(n) {
			continue
		}
		if p.isBehind[n.Node] && p.relation != relationSplitBrain {
			return false
		}
		inConflict = inConflict || p.hasConflict()
	}
	return inConflict
}

func (d *doctor) choiceFor(n *NodeFacts) v1.DoctorChoice {
	c := v1.DoctorChoice{Survivor: n.Node, Victims: []string{}}
	var losses []string
	for _, p := range d.pairs {
		if !p.includes(n) {
			continue
		}
		other := p.other(n)
		switch {
		case p.hasConflict():
			c.Victims = append(c.Victims, other.Node)
			if other.inUse() {
				c.InUse = append(c.InUse, other.Node)
			}
			if other.NoSnapshot != "" {
				c.NoSnapshot = append(c.NoSnapshot, "Cannot take a snapshot on "+other.Node+": "+other.NoSnapshot+".")
			}
			losses = append(losses, describeLoss(other, n))
		case p.relation == relationSame && len(p.details) > 0:
			c.SameData = append(c.SameData, other.Node)
		}
	}
	c.Loss = strings.Join(losses, " ")
	c.Command = fmt.Sprintf("holdfast doctor %s --survivor %s", d.facts.Resource, n.Node)
	if len(c.NoSnapshot) > 0 {
		c.Command += " --without-snapshot"
	}
	return c
}

// describeLoss describes the data that n discards if survivor is chosen.
func describeLoss(n, survivor *NodeFacts) string {
	text := fmt.Sprintf("%s discards all changes that it made while disconnected from %s.", n.Node, survivor.Node)
	switch m := markedKiB(n, survivor); {
	case m == nil:
		text += " The amount is unknown."
	case *m == 0:
		text += " According to its bitmap, there are no such changes."
	default:
		text += fmt.Sprintf(" This affects up to %d KiB.", *m)
	}
	if n.inUse() {
		text += fmt.Sprintf(" Stop using the resource on %s first.", n.Node)
	}
	return text
}
