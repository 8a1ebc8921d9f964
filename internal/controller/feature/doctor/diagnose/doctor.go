package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func (n *NodeFacts) inUse() bool { return n.Role == drbd.RolePrimary || n.Open }

// Diagnose returns the problems of a resource, the actions that repair them without data loss, and the
// choices that the user has to make.
func Diagnose(f Facts) v1.Diagnosis {
	f.Nodes = slices.SortedFunc(slices.Values(f.Nodes), func(a, b NodeFacts) int { return cmp.Compare(a.Node, b.Node) })
	d := &doctor{facts: f, out: v1.Diagnosis{ResourceName: f.Resource, Findings: []v1.DoctorFinding{},
		SafeActions: []v1.DoctorAction{}, Choices: []v1.DoctorChoice{}}}
	for i := range f.Nodes {
		for j := range f.Nodes[i+1:] {
			if p, ok := newPair(&f.Nodes[i], &f.Nodes[i+1+j]); ok {
				d.pairs = append(d.pairs, p)
			}
		}
	}
	d.reclassifyDisprovedSplitBrains()
	for i := range f.Nodes {
		d.checkNode(&f.Nodes[i])
	}
	for _, p := range d.pairs {
		d.checkPair(p)
	}
	d.checkReplicas()
	d.offerMarkUpToDate()
	d.checkDisklessMismatch()
	d.offerLastReplicaAsSurvivor()
	d.offerSurvivors()
	d.out.Healthy = len(d.out.Findings) == 0
	return d.out
}

type doctor struct {
	facts Facts
	pairs []*pair
	out   v1.Diagnosis
}

func (d *doctor) addFinding(f v1.DoctorFinding) { d.out.Findings = append(d.out.Findings, f) }

// checkNode reports the problems that concern a single node.
func (d *doctor) checkNode(n *NodeFacts) {
	report := func(kind, format string, args ...any) {
		d.addFinding(v1.DoctorFinding{Kind: kind, Nodes: []string{n.Node}, Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case !n.Reachable:
		report(v1.DoctorUnreachable, "%s is unreachable (%s). The state of its data is unknown.",
			n.Node, cmp.Or(n.UnreachableReason, "unknown reason"))
		return
	case !n.Running:
		report(v1.DoctorDown, "The DRBD resource is down on %s.", n.Node)
		return
	}
	for _, reason := range n.Suspended {
		report(v1.DoctorSuspended, "I/O on %s is suspended: %s.", n.Node, d.explainSuspension(reason))
	}
	for _, nr := range slices.Sorted(maps.Keys(n.Volumes)) {
		v := n.Volumes[nr]
		if v.Quorum == drbd.No && !slices.Contains(n.Suspended, "quorum") {
			report(v1.DoctorSuspended, "%s has no quorum for volume %d: %s, so the volume cannot be used on this node.",
				n.Node, nr, d.quorumCause())
		}
		if n.Diskless || v.Disk == drbd.DiskUpToDate {
			continue
		}
		if n.isSyncTarget(nr) || d.allOutdatedAndIdentical(nr) || d.soleOutdatedNode() == n {
			continue // reported by checkReplicas
		}
		explanation := explainDiskState(v)
		if source, kib := n.incompleteResync(nr); kib > 0 {
			explanation = fmt.Sprintf("DRBD finished the resync from %s with %d KiB still out of sync. "+
				"Delete this replica and create it again to start a full resync", source, kib)
		}
		report(v1.DoctorDisk, "The disk of volume %d on %s is %s: %s.", nr, n.Node, v.Disk, explanation)
	}
}

// isSyncTarget reports whether DRBD is resyncing the given volume to n.
func (n *NodeFacts) isSyncTarget(nr int) bool {
	for _, l := range n.Links {
		if r := l.Volumes[nr].Replication; l.State == drbd.Connected &&
			(r == drbd.SyncTarget || r == drbd.PausedSyncT) {
			return true
		}
	}
	return false
}

// checkReplicas reports running resyncs and volumes that have no UpToDate replica.
func (d *doctor) checkReplicas() {
	syncTargets, detached := map[int][]string{}, map[int][]string{}
	diskfulNodes, hasUpToDate := []string{}, map[int]bool{}
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		if n.Diskless || !n.Reachable {
			continue
		}
		diskfulNodes = append(diskfulNodes, n.Node)
		for nr, v := range n.Volumes {
			if n.isSyncTarget(nr) {
				syncTargets[nr] = append(syncTargets[nr], n.Node)
			}
			hasUpToDate[nr] = hasUpToDate[nr] || v.Disk == drbd.DiskUpToDate
			if n.Running && (v.Disk == drbd.DiskDiskless || v.Disk == drbd.DiskFailed) {
				detached[nr] = append(detached[nr], n.Node)
			}
		}
	}
	for _, nr := range slices.Sorted(maps.Keys(hasUpToDate)) {
		if len(syncTargets[nr]) > 0 {
			d.addFinding(v1.DoctorFinding{
				Kind:  v1.DoctorResync,
				Nodes: syncTargets[nr],
				Message: fmt.Sprintf("DRBD is resyncing volume %d on %s; no action is needed. "+
					"If the resync makes no progress for more than a minute, "+
					"the satellite reconnects to the sync source.", nr, describe.List(syncTargets[nr])),
			})
		}
		if !hasUpToDate[nr] && d.allOutdatedAndIdentical(nr) {
			d.addFinding(v1.DoctorFinding{
				Kind:  v1.DoctorNoUpToDateReplica,
				Nodes: diskfulNodes,
				Message: fmt.Sprintf(
					"All diskful replicas of volume %d are connected and identical, but all are Outdated, "+
						"so the volume cannot be used. This can happen after a Primary was disconnected from its "+
						"peers, depending on the order in which they reconnect.", nr) + d.adviseClosing(),
			})
			continue
		}
		if n := d.soleOutdatedNode(); !hasUpToDate[nr] && n != nil {
			d.addFinding(v1.DoctorFinding{
				Kind:  v1.DoctorNoUpToDateReplica,
				Nodes: diskfulNodes,
				Message: fmt.Sprintf(
					"%s has the last diskful replica of volume %d, and it is Outdated: "+
						"it may have missed writes on other nodes. No replica is left to resync from.", n.Node, nr),
			})
			continue
		}
		if !hasUpToDate[nr] {
			d.addFinding(v1.DoctorFinding{
				Kind:  v1.DoctorNoUpToDateReplica,
				Nodes: diskfulNodes,
				Message: fmt.Sprintf(
					"No reachable node has an UpToDate replica of volume %d. "+
						"%sBring back the node that was Primary most recently. If that is not possible, "+
						"restore from a backup. In this situation, Holdfast does not force a replica to UpToDate.",
					nr, detachedDiskAdvice(detached[nr])),
			})
		}
	}
}

// detachedDiskAdvice returns advice about detached disks for a volume that has no UpToDate replica.
func detachedDiskAdvice(nodes []string) string {
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf("The latest data may exist only on the detached disk on %s. Do not delete that replica. "+
		"Repair the disk and delete the property DrbdOptions/SkipDisk there, so that the disk is attached again. ",
		describe.List(nodes))
}

// quorumCause explains why quorum is lost. A diskful node whose disk has failed or is detached has no quorum
// vote, even if it is connected.
func (d *doctor) quorumCause() string {
	for i := range d.facts.Nodes {
		if n := &d.facts.Nodes[i]; n.Running && !n.Diskless && !n.isAttached() {
			return "too few reachable replicas have a working disk"
		}
	}
	return "too few nodes are connected to each other"
}

func (d *doctor) explainSuspension(reason string) string {
	switch reason {
	case "quorum":
		return d.quorumCause() + " (quorum). I/O resumes once enough nodes are back"
	case "no-data":
		return "no UpToDate replica is reachable. I/O resumes once one is back"
	case "fencing":
		return "a lost peer may be Primary too (fencing). I/O resumes once it is back or has been fenced. " +
			"If you are sure that it is down and has not written since, run drbdadm resume-io on this node"
	case "user":
		return "an administrator suspended it (run drbdadm resume-io to resume)"
	}
	return reason
}

// explainDiskState explains why a disk is not UpToDate and how it recovers.
//
// The advice for a Consistent disk with quorum works around a bug in DRBD 9.3.3. A disk becomes Consistent
// when its node loses the connection to the Primary, and normally returns to UpToDate if the node has quorum.
// If a diskless node is promoted at that moment, the disk stays Consistent and serves no I/O. Promoting the
// disk's own node, without --force, makes DRBD evaluate the disk state again.
func explainDiskState(v VolumeFacts) string {
	switch v.Disk {
	case drbd.DiskOutdated:
		return "other nodes have newer data, and it resyncs once it connects to them"
	case drbd.DiskInconsistent:
		return "a resync was interrupted or has not started; it continues once an UpToDate replica is connected"
	case drbd.DiskConsistent:
		if v.Quorum == drbd.Yes {
			return "DRBD has not made it UpToDate since the Primary was lost, although the node has quorum. " +
				"It recovers when the former Primary is back. Alternatively, stop the application that uses the " +
				"volume and run drbdadm primary followed by drbdadm secondary for the resource on this node"
		}
		return "DRBD cannot determine whether other nodes have newer data until it connects to them"
	case drbd.DiskDiskless, drbd.DiskFailed:
		return "DRBD does not use the disk, because it failed or was detached"
	}
	return "this state should be temporary"
}
