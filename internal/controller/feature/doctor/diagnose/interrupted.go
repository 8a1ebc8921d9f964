package diagnose

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// resolveInterruptedResync handles a pair whose generation identifiers suggest divergence only because a
// resync was interrupted and left its UUID on the sync target. The target has no data of its own, provided
// that all UpToDate replicas have the same generation and at least one of them is a third node. In that case,
// it marks the target as behind and returns the reason why a reconnect is safe. Otherwise it returns "".
func (d *doctor) resolveInterruptedResync(p *pair) (reason string) {
	if p.relation <= relationBehind {
		return ""
	}
	for _, ends := range [][2]*NodeFacts{{p.a, p.b}, {p.b, p.a}} {
		if target, source := ends[0], ends[1]; d.isInterruptedResync(target, source) {
			p.relation = relationBehind
			p.isBehind[target.Node] = true
			p.details = []string{fmt.Sprintf("A resync of %s was interrupted; %s has the missing data.",
				target.Node, source.Node)}
			return fmt.Sprintf("the replica on %s is Inconsistent and has no writes of its own, "+
				"and all UpToDate replicas have the same data as %s", target.Node, source.Node)
		}
	}
	return ""
}

func (d *doctor) isInterruptedResync(target, source *NodeFacts) bool {
	if target.inUse() || len(target.Volumes) == 0 {
		return false
	}
	bothDiskful := !target.Diskless && !source.Diskless
	bothRunning := target.Running && source.Running
	if !bothDiskful || !bothRunning {
		return false
	}
	for nr, v := range target.Volumes {
		if v.Disk == drbd.DiskUpToDate {
			// An UpToDate disk may have writes of its own.
			return false
		}
		if v.Disk != drbd.DiskInconsistent || source.Volumes[nr].Disk != drbd.DiskUpToDate ||
			!d.isConfirmedByPeers(nr, target, source) {
			return false
		}
	}
	return true
}

// isConfirmedByPeers reports whether every third replica that may have valid data has the same generation as
// source, and at least one such replica exists. An unreachable node could have any data, so it makes the
// result false.
func (d *doctor) isConfirmedByPeers(nr int, target, source *NodeFacts) bool {
	want, known := currentUUID(source, nr)
	witnesses := 0
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		if n == target || n == source || n.Diskless {
			continue
		}
		if !n.Reachable || !n.Running {
			return false
		}
		if n.Volumes[nr].Disk == drbd.DiskInconsistent {
			continue
		}
		if have, ok := currentUUID(n, nr); !ok || have != want || n.Volumes[nr].Disk != drbd.DiskUpToDate {
			return false
		}
		witnesses++
	}
	return known && witnesses > 0
}

// currentUUID returns the current UUID of a node's volume.
func currentUUID(n *NodeFacts, nr int) (drbd.UUID, bool) {
	for _, gi := range n.Volumes[nr].GI {
		return gi.Current.WithoutRoleBit(), gi.Current != 0
	}
	return 0, false
}
