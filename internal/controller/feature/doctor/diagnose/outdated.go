package diagnose

import (
	"fmt"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// offerMarkUpToDate proposes marking the data UpToDate if all diskful replicas are Outdated. DRBD outdates a
// node that is disconnected from a Primary. If all replicas are reachable, unused and identical, none of them
// can have newer data.
func (d *doctor) offerMarkUpToDate() {
	var outdated []int
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		if !n.Reachable || !n.Running || n.inUse() {
			return
		}
		if n.Diskless {
			continue
		}
		for _, nr := range slices.Sorted(maps.Keys(n.Volumes)) {
			switch disk := n.Volumes[nr].Disk; {
			case disk == drbd.DiskOutdated && d.allOutdatedAndIdentical(nr):
				outdated = append(outdated, nr)
			case disk != drbd.DiskUpToDate:
				return
			}
		}
	}
	if len(outdated) == 0 || len(d.facts.Uninspected) > 0 {
		return
	}
	if source, peer := d.findNodeInSyncWithAll(outdated...); source != nil {
		d.out.SafeActions = append(d.out.SafeActions, v1.DoctorAction{
			Kind:   v1.DoctorMarkUpToDate,
			Node:   source.Node,
			Peer:   peer.Node,
			Reason: "all diskful replicas are connected, unused and have the same data, so none is newer",
		})
	}
}

// allOutdatedAndIdentical reports whether a volume has two or more diskful replicas, and all of them are
// connected, are Outdated and have the same data.
func (d *doctor) allOutdatedAndIdentical(nr int) bool {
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
		if p.disklessNode() != nil {
			continue
		}
		sameGeneration := p.relation == relationSame && len(p.details) > 0
		if !sameGeneration || !p.isConnected() || !p.isEstablished(nr) {
			return false
		}
	}
	source, _ := d.findNodeInSyncWithAll(nr)
	return source != nil
}

// findNodeInSyncWithAll returns the first diskful node that has no blocks marked as out of sync with any
// diskful peer in the given volumes, and its first such peer. It returns nil if there is no such node.
//
// Out-of-sync blocks between the other nodes do not matter, because each of them has the same data as the
// returned node. DRBD 9.3 leaves such blocks marked between Secondaries whose disks failed at the same time.
func (d *doctor) findNodeInSyncWithAll(volumes ...int) (node, peer *NodeFacts) {
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		pairs := slices.DeleteFunc(slices.Clone(d.pairs), func(p *pair) bool {
			return !p.includes(n) || p.disklessNode() != nil
		})
		if len(pairs) > 0 && !slices.ContainsFunc(pairs, func(p *pair) bool {
			return slices.ContainsFunc(volumes, p.hasOutOfSyncBlocks)
		}) {
			return n, pairs[0].other(n)
		}
	}
	return nil, nil
}

// isEstablished reports whether both nodes replicate a volume, with no resync or verification running.
func (p *pair) isEstablished(nr int) bool {
	a, b := p.a.Links[p.b.Node].Volumes[nr], p.b.Links[p.a.Node].Volumes[nr]
	return a.Replication == drbd.Established && b.Replication == drbd.Established
}

// hasOutOfSyncBlocks reports whether either node has marked blocks of a volume as out of sync with the other.
func (p *pair) hasOutOfSyncBlocks(nr int) bool {
	a, b := p.a.Links[p.b.Node].Volumes[nr], p.b.Links[p.a.Node].Volumes[nr]
	return a.OutOfSyncKiB != 0 || b.OutOfSyncKiB != 0
}

// offerLastReplicaAsSurvivor lets the user choose the last diskful replica as the survivor if it is Outdated, because
// no replica is left to resync from.
func (d *doctor) offerLastReplicaAsSurvivor() {
	n := d.soleOutdatedNode()
	if n == nil {
		return
	}
	d.out.Choices = append(d.out.Choices, v1.DoctorChoice{
		Survivor: n.Node,
		Victims:  []string{},
		Loss: fmt.Sprintf("%s has the last diskful replica, which will be marked UpToDate as it is. "+
			"Writes that reached only the removed replicas are lost. If you have a more recent backup, "+
			"consider restoring it instead.", n.Node),
		Command: fmt.Sprintf("holdfast doctor %s --survivor %s", d.facts.Resource, n.Node),
	})
}

// soleOutdatedNode returns the only diskful node if its disks are attached and at least one is Outdated, the
// resource is not in use anywhere, and all other nodes are reachable and connected to it. Otherwise it
// returns nil.
func (d *doctor) soleOutdatedNode() *NodeFacts {
	var only *NodeFacts
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		idle := n.Reachable && n.Running && !n.inUse()
		secondDiskful := !n.Diskless && only != nil
		if !idle || secondDiskful {
			return nil
		}
		if !n.Diskless {
			only = n
		}
	}
	if only == nil || len(d.facts.Uninspected) > 0 || slices.ContainsFunc(d.pairs, func(p *pair) bool {
		return p.includes(only) && !p.isConnected()
	}) {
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

// adviseClosing names the node that keeps Outdated disks from being repaired, or returns "".
func (d *doctor) adviseClosing() string {
	for i := range d.facts.Nodes {
		if n := &d.facts.Nodes[i]; n.Reachable && n.inUse() {
			return " " + n.Node + " still uses the volume, and may have missed writes. Stop the application there; " +
				"the disks can then be repaired."
		}
	}
	return ""
}

// adviseStalePrimary gives the other reason why a diskless Primary does not connect, or returns "".
func (p *pair) adviseStalePrimary() string {
	if n := p.disklessNode(); n != nil && n.inUse() {
		return " If another node has written in the meantime, " + n.Node + " connects only after you have stopped " +
			"the application there."
	}
	return ""
}
