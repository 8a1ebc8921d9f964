package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// trust offers to call the data up to date where all copies are called outdated. That is
// DRBD's word for a node that could not see another one in use; where all of them are
// there, in nobody's use and have the same data, none can be newer.
func (d *doctor) trust() {
	var outdated []int
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		if !n.Reachable || !n.Running || n.used() {
			return
		}
		if n.Diskless {
			continue
		}
		for _, nr := range slices.Sorted(maps.Keys(n.Volumes)) {
			switch disk := n.Volumes[nr].Disk; {
			case disk == drbd.DiskOutdated && d.alike(nr):
				outdated = append(outdated, nr)
			case disk != drbd.DiskUpToDate:
				return
			}
		}
	}
	if len(outdated) == 0 || len(d.facts.Hidden) > 0 {
		return
	}
	if source, peer := d.inSyncWithAll(outdated...); source != nil {
		d.out.SafeActions = append(d.out.SafeActions, v1.DoctorAction{Kind: v1.DoctorMarkUpToDate, Node: source.Node, Peer: peer.Node,
			Reason: "all diskful replicas are connected, unused and have the same data, so none is newer"})
	}
}

// alike reports whether a volume has two or more diskful replicas, and all of them are
// connected, are Outdated and have the same data.
func (d *doctor) alike(nr int) bool {
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		if n.Diskless {
			continue
		}
		if v, ok := n.Volumes[nr]; !ok || !n.Reachable || v.Disk != drbd.DiskOutdated {
			return false
		}
	}
	for _, p := range d.pairs {
		if p.client() != nil {
			continue
		}
		sameGeneration := p.bond == bondSame && len(p.words) > 0
		if !sameGeneration || !p.connected() || !p.established(nr) {
			return false
		}
	}
	source, _ := d.inSyncWithAll(nr)
	return source != nil
}

// inSyncWithAll returns the first diskful node that has no out-of-sync marks with any diskful
// peer in the given volumes, and its first such peer. It returns nil if there is no such node.
//
// Marks between the other nodes do not matter, because each of them has the data of this one.
// DRBD 9.3 leaves such marks between Secondaries whose disks failed at the same time.
func (d *doctor) inSyncWithAll(volumes ...int) (node, peer *NodeFacts) {
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		pairs := slices.DeleteFunc(slices.Clone(d.pairs), func(p *pair) bool { return !p.of(n) || p.client() != nil })
		if len(pairs) > 0 && !slices.ContainsFunc(pairs, func(p *pair) bool { return slices.ContainsFunc(volumes, p.hasMarks) }) {
			return n, pairs[0].other(n)
		}
	}
	return nil, nil
}

// established reports whether both nodes replicate a volume, with no resync or verification running.
func (p *pair) established(nr int) bool {
	a, b := p.a.Links[p.b.Node].Volumes[nr], p.b.Links[p.a.Node].Volumes[nr]
	return a.Replication == drbd.Established && b.Replication == drbd.Established
}

// hasMarks reports whether either node has marked blocks of a volume as out of sync with the other.
func (p *pair) hasMarks(nr int) bool {
	a, b := p.a.Links[p.b.Node].Volumes[nr], p.b.Links[p.a.Node].Volumes[nr]
	return a.OutOfSyncKiB != 0 || b.OutOfSyncKiB != 0
}

// last lets the user choose the one copy that is left, where DRBD calls it outdated: there
// is nobody any more from whom it could get what it may lack.
func (d *doctor) last() {
	n := d.lone()
	if n == nil {
		return
	}
	d.out.Choices = append(d.out.Choices, v1.DoctorChoice{Survivor: n.Node, Victims: []string{},
		Loss: fmt.Sprintf("%s has the last copy, and it is called up to date as it is. What was written without it, on copies that are gone, is lost with them; "+
			"if a backup is newer, that may be worth more.", n.Node),
		Command: fmt.Sprintf("holdfast doctor %s --survivor %s", d.facts.Resource, n.Node)})
}

// lone is the only node with a disk, if DRBD calls that outdated and uses it, and all others
// answer, are connected to it and do not use the volume; nil otherwise.
func (d *doctor) lone() *NodeFacts {
	var only *NodeFacts
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		if !n.Reachable || !n.Running || n.used() || !n.Diskless && only != nil {
			return nil
		}
		if !n.Diskless {
			only = n
		}
	}
	if only == nil || len(d.facts.Hidden) > 0 || slices.ContainsFunc(d.pairs, func(p *pair) bool { return p.of(only) && !p.connected() }) {
		return nil
	}
	outdated := false
	for _, v := range only.Volumes {
		if v.Disk != drbd.DiskOutdated && v.Disk != drbd.DiskUpToDate {
			return nil
		}
		outdated = outdated || v.Disk == drbd.DiskOutdated
	}
	if !outdated {
		return nil
	}
	return only
}
