package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func (n *NodeFacts) used() bool { return n.Role == drbd.RolePrimary || n.Open }

// Diagnose says what is wrong with a resource, what can be done about it without
// losing anything, and what the user has to choose.
func Diagnose(f Facts) v1.Diagnosis {
	f.Nodes = slices.SortedFunc(slices.Values(f.Nodes), func(a, b NodeFacts) int { return cmp.Compare(a.Node, b.Node) })
	d := &doctor{facts: f, out: v1.Diagnosis{ResourceName: f.Resource, Findings: []v1.DoctorFinding{},
		SafeActions: []v1.DoctorAction{}, Choices: []v1.DoctorChoice{}}}
	for i := range f.Nodes {
		for j := range f.Nodes[i+1:] {
			if p, ok := meet(&f.Nodes[i], &f.Nodes[i+1+j]); ok {
				d.pairs = append(d.pairs, p)
			}
		}
	}
	d.vouch()
	for i := range f.Nodes {
		d.node(&f.Nodes[i])
	}
	for _, p := range d.pairs {
		d.pair(p)
	}
	d.copies()
	d.trust()
	d.distrust()
	d.last()
	d.choices()
	d.out.Healthy = len(d.out.Findings) == 0
	return d.out
}

type doctor struct {
	facts Facts
	pairs []*pair
	out   v1.Diagnosis
}

func (d *doctor) find(f v1.DoctorFinding) { d.out.Findings = append(d.out.Findings, f) }

// node tells what is wrong with one node alone.
func (d *doctor) node(n *NodeFacts) {
	tell := func(kind, format string, args ...any) {
		d.find(v1.DoctorFinding{Kind: kind, Nodes: []string{n.Node}, Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case !n.Reachable:
		tell(v1.DoctorUnreachable, "%s does not answer (%s). Nothing is assumed about its data.", n.Node, cmp.Or(n.Why, "unknown reason"))
		return
	case !n.Running:
		tell(v1.DoctorDown, "DRBD on %s does not run the resource.", n.Node)
		return
	}
	for _, why := range n.Suspended {
		tell(v1.DoctorSuspended, "Writes on %s are held: %s.", n.Node, d.suspendedWords(why))
	}
	for _, nr := range slices.Sorted(maps.Keys(n.Volumes)) {
		v := n.Volumes[nr]
		if v.Quorum == drbd.No && !slices.Contains(n.Suspended, "quorum") {
			tell(v1.DoctorSuspended, "%s has no quorum for volume %d: %s, so it may not be used there.",
				n.Node, nr, d.quorumCause())
		}
		if n.Diskless || v.Disk == drbd.DiskUpToDate || n.syncing(nr) || d.alike(nr) || d.lone() == n {
			continue
		}
		words := diskWords(v)
		if good, kib := n.leftOver(nr); kib > 0 {
			words = fmt.Sprintf("DRBD has ended its resync from %s and left out %d KiB. Delete this replica and create it again; it then gets all data anew", good, kib)
		}
		tell(v1.DoctorDisk, "The disk of volume %d on %s is %s: %s.", nr, n.Node, v.Disk, words)
	}
}

// syncing tells whether DRBD is making a volume up to date.
func (n *NodeFacts) syncing(nr int) bool {
	for _, l := range n.Links {
		if r := l.Volumes[nr].Replication; l.State == drbd.Connected && (r == drbd.SyncTarget || r == drbd.PausedSyncT) {
			return true
		}
	}
	return false
}

// copies tells whether anybody has good data, and who is getting it.
func (d *doctor) copies() {
	volumes, unused := map[int][]string{}, map[int][]string{}
	asked, good := []string{}, map[int]bool{}
	for i := range d.facts.Nodes {
		n := &d.facts.Nodes[i]
		if n.Diskless || !n.Reachable {
			continue
		}
		asked = append(asked, n.Node)
		for nr, v := range n.Volumes {
			if n.syncing(nr) {
				volumes[nr] = append(volumes[nr], n.Node)
			}
			good[nr] = good[nr] || v.Disk == drbd.DiskUpToDate
			if n.Running && (v.Disk == drbd.DiskDiskless || v.Disk == drbd.DiskFailed) {
				unused[nr] = append(unused[nr], n.Node)
			}
		}
	}
	for _, nr := range slices.Sorted(maps.Keys(good)) {
		if len(volumes[nr]) > 0 {
			d.find(v1.DoctorFinding{Kind: v1.DoctorResync, Nodes: volumes[nr],
				Message: fmt.Sprintf("DRBD is bringing volume %d on %s up to date; this ends by itself. Where it stands still for longer than a minute, the satellite there connects anew to the node with the data.", nr, describe.List(volumes[nr]))})
		}
		if !good[nr] && d.alike(nr) {
			d.find(v1.DoctorFinding{Kind: v1.DoctorNoUpToDateReplica, Nodes: asked, Message: fmt.Sprintf(
				"All copies of volume %d are there, connected and the same, and all are called outdated, so nobody can use them. That comes where a node in use that was cut off is met again in an unlucky order.", nr)})
			continue
		}
		if n := d.lone(); !good[nr] && n != nil {
			d.find(v1.DoctorFinding{Kind: v1.DoctorNoUpToDateReplica, Nodes: asked, Message: fmt.Sprintf(
				"%s has the last copy of volume %d, and DRBD calls it outdated: it could not see what was written elsewhere. Nobody is left from whom it could get that.", n.Node, nr)})
			continue
		}
		if !good[nr] {
			d.find(v1.DoctorFinding{Kind: v1.DoctorNoUpToDateReplica, Nodes: asked, Message: fmt.Sprintf(
				"None of the nodes that answer has volume %d up to date. %sBring back the node that was used last; if there is none, a backup is what is left. Holdfast makes no copy good by force.", nr, unusedWords(unused[nr]))})
		}
	}
}

// unusedWords tell of disks that DRBD does not use, where nobody else has good data.
func unusedWords(nodes []string) string {
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf("The newest data may be on the unused disk of %s alone: do not delete that replica; mend the disk and delete property DrbdOptions/SkipDisk there, so that it is tried again. ", describe.List(nodes))
}

// quorumCause says why votes are missing: a node without its disk does not count, although it is connected.
func (d *doctor) quorumCause() string {
	for i := range d.facts.Nodes {
		if n := &d.facts.Nodes[i]; n.Running && !n.Diskless && !n.attached() {
			return "too few reachable replicas have a working disk"
		}
	}
	return "too few nodes see each other"
}

func (d *doctor) suspendedWords(why string) string {
	switch why {
	case "quorum":
		return d.quorumCause() + " (quorum). They go on once enough nodes are back"
	case "no-data":
		return "no up to date copy can be reached. They go on once one is back"
	case "fencing":
		return "a peer is being fenced"
	case "user":
		return "an administrator has suspended them (drbdadm resume-io ends that)"
	}
	return why
}

// diskWords say what a disk waits for. With quorum, DRBD lets a consistent disk be used after
// it has lost the node that used the volume; DRBD 9.3.3 forgets to if a node without a disk
// takes over in that very moment, and then serves nobody from it. Whoever makes the node
// primary, without force, has DRBD decide again.
func diskWords(v VolumeFacts) string {
	switch v.Disk {
	case drbd.DiskOutdated:
		return "it knows that others have newer data, and gets it once it is connected to them"
	case drbd.DiskInconsistent:
		return "a resync was cut off or has not begun; it goes on once a good copy is connected"
	case drbd.DiskConsistent:
		if v.Quorum == drbd.Yes {
			return "DRBD has held it back since the node that used the volume was lost, although enough nodes see each other. It goes on when that node is back, " +
				"or when you stop what uses the volume and run drbdadm primary, and then drbdadm secondary, for the resource here"
		}
		return "it cannot know whether others have newer data until it is connected to them"
	case drbd.DiskDiskless, drbd.DiskFailed:
		return "DRBD does not use the disk, because it failed or was detached"
	}
	return "this should pass by itself"
}
