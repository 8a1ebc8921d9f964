package diagnose

import (
	"fmt"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// checkDisklessMismatch finds diskless nodes that have seen a different data generation than their peers
// have, and therefore cannot read although a peer's disk is UpToDate. DRBD compares the generations when
// nodes connect, but not when a disk is attached later.
func (d *doctor) checkDisklessMismatch() {
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		nr, disk := d.mismatchedVolume(n)
		if disk == nil {
			continue
		}
		d.addFinding(v1.DoctorFinding{
			Kind:  v1.DoctorDisklessMismatch,
			Nodes: []string{n.Node},
			Message: fmt.Sprintf(
				"%s is diskless and does not accept volume %d on %s as UpToDate, "+
					"because it has seen a different data generation.", n.Node, nr, disk.Node),
		})
		if n.inUse() || len(d.facts.Uninspected) > 0 || !d.hasLatestData(disk) {
			continue
		}
		d.out.SafeActions = append(d.out.SafeActions, v1.DoctorAction{
			Kind: v1.DoctorRestart,
			Node: n.Node,
			Peer: disk.Node,
			Reason: fmt.Sprintf("%s is diskless and not in use, and all diskful nodes are reachable, "+
				"so any newer data that it has seen no longer exists", n.Node),
		})
	}
}

// mismatchedVolume returns a volume for which the diskless node n sees no UpToDate peer, together with a
// connected peer that is in fact UpToDate. The peer is nil if there is no such volume.
func (d *doctor) mismatchedVolume(n *NodeFacts) (int, *NodeFacts) {
	if !n.Diskless || !n.Reachable || !n.Running {
		return 0, nil
	}
	for _, nr := range slices.Sorted(maps.Keys(n.Volumes)) {
		var upToDate *NodeFacts
		seesUpToDate := false
		for i := range d.facts.Nodes {
			o := &d.facts.Nodes[i]
			l := n.Links[o.Node]
			seen := l.Volumes[nr].Disk
			if o.Diskless || l.State != drbd.Connected || seen == "" {
				continue
			}
			seesUpToDate = seesUpToDate || seen == drbd.DiskUpToDate
			if upToDate == nil && o.Volumes[nr].Disk == drbd.DiskUpToDate {
				upToDate = o
			}
		}
		if upToDate != nil && !seesUpToDate {
			return nr, upToDate
		}
	}
	return 0, nil
}
