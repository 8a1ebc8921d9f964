package risk

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// set is a set of indexes into Layout.members. DRBD allows 32 nodes.
type set uint64

// maxMembers is the capacity of a set.
const maxMembers = 64

func (s set) has(i int) bool { return s&(1<<i) != 0 }
func (s set) len() int       { return bits.OnesCount64(uint64(s)) }
func (s *set) add(i int)     { *s |= 1 << i }
func (s *set) remove(i int)  { *s &^= 1 << i }

func (s *set) addIf(isMember bool, i int) {
	if isMember {
		s.add(i)
	}
}

// Layout is the current state of a resource's replicas, as far as it determines the consequences of a failure.
type Layout struct {
	members []member
	// running are the active replicas on online nodes. quorate are those that have quorum now, or need none.
	running, quorate, inUse set
	// unobserved are the active replicas whose DRBD goes on while their satellite does not report.
	unobserved set
	// disks are the diskful replicas. suspect are those that a scrub has not cleared of a suspicion.
	disks, attached, upToDate, suspect set
	// full are the disks whose pool has run out of space.
	full set
	// changing are the replicas that are gaining or losing a disk, and with it their kind of vote.
	diskVotes, disklessVotes, changing set
	isReplicated                       bool
	// quorum and minRedundancy are the values of DRBD's options quorum and quorum-minimum-redundancy.
	quorum, minRedundancy string
}

type member struct {
	node string
	// links are the members to which this member reports a connection.
	links set
	// formerDisks and formerDiskless count the votes of removed replicas that this node has yet to forget.
	formerDisks, formerDiskless int
}

// Of returns the layout of a resource.
func Of(w *model.World, d *model.Definition) Layout {
	var buf [8]*model.Resource
	replicas := w.Resources.AppendUnder(buf[:0], d.Name)
	replicas = replicas[:min(len(replicas), maxMembers)]
	l := Layout{members: make([]member, len(replicas)), isReplicated: replica.IsReplicated(d)}
	if l.isReplicated {
		levels := w.Scope(d).DefinitionOptions()
		l.quorum, _ = prop.Get(replica.KeyQuorum, levels...)
		l.minRedundancy, _ = prop.Get(replica.KeyMinimumRedundancy, levels...)
	}
	for i, r := range replicas {
		l.members[i].node = r.Node
	}
	for i, r := range replicas {
		isActive := !r.Inactive && !membership.IsLeaving(r) && !membership.IsExcluded(r)
		l.disks.addIf(r.Diskless == model.Diskful && isActive, i)
		l.addVote(i, r)
		st, isLive := w.LiveStatus(d.Name, r.Node)
		l.unobserved.addIf(isActive && !isLive && replica.RunsUnobserved(w, r), i)
		if st == nil || !isActive || !w.Online(r.Node) {
			continue
		}
		// After a restart, a node may still use the resource, but nothing can rely on it until it has reported.
		l.inUse.addIf(st.InUse != nil && *st.InUse, i)
		if isLive {
			l.addReport(i, d, st)
			l.upToDate.addIf(l.disks.has(i) && replica.HoldsData(w, r, st), i)
			l.full.addIf(l.disks.has(i) && replica.IsInFullPool(w, r), i)
			l.suspect.addIf(w.Suspicion(d, r.Node) != "", i)
		}
	}
	return l
}

func (l *Layout) addVote(i int, r *model.Resource) {
	switch {
	case membership.HasDiskVote(r):
		l.diskVotes.add(i)
	case membership.IsInPeerConfig(r) && r.DRBD.HasVote():
		l.disklessVotes.add(i)
	}
	l.changing.addIf(r.Toggle != model.ToggleNone && membership.IsInPeerConfig(r), i)
}

func (l *Layout) addReport(i int, d *model.Definition, st *model.ResourceStatus) {
	l.running.add(i)
	if st.DRBD == nil {
		return
	}
	l.quorate.addIf(replica.ReportsQuorum(st), i)
	l.attached.addIf(slices.ContainsFunc(st.Volumes, replica.IsAttached), i)
	m := &l.members[i]
	for k := range st.DRBD.Links {
		link := &st.DRBD.Links[k]
		peer := slices.IndexFunc(l.members, func(o member) bool { return strings.EqualFold(o.node, link.Peer) })
		m.links.addIf(peer >= 0 && link.State == drbd.Connected, peer)
	}
	for _, f := range d.DRBD.FormerPeers {
		switch {
		case st.DRBD.Forgotten[f.NodeID] == f.Sequence: // it has no vote here anymore
		case f.HadDisk:
			m.formerDisks++
		default:
			m.formerDiskless++
		}
	}
}

func (l Layout) selectMembers(isSelected func(node string) bool) (out set) {
	for i, m := range l.members {
		out.addIf(isSelected(m.node), i)
	}
	return out
}

func (l Layout) nodes(s set) (out []string) {
	for i, m := range l.members {
		if s.has(i) {
			out = append(out, m.node)
		}
	}
	return out
}

func (l Layout) describe(s set) string { return describe.NodeNames(l.nodes(s)) }

// Users returns the nodes that use the resource.
func (l Layout) Users() []string { return l.nodes(l.inUse) }

// Incomplete returns the nodes whose disks are not known to be up to date.
func (l Layout) Incomplete() []string { return l.nodes(l.diskVotes &^ l.upToDate) }

// IsAffectedBy reports whether a failure concerns the resource: it takes a disk, or else a replica of a resource that
// may work until then. With an unobserved replica, a resource may only seem to have stopped.
func (l Layout) IsAffectedBy(fails func(node string) bool) bool {
	failed := l.selectMembers(fails)
	if failed&l.disks != 0 {
		return true
	}
	return failed != 0 && l.disks != 0 && (l.unobserved != 0 || !l.without(0).Stops())
}
