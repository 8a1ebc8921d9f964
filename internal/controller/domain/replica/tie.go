package replica

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// BreaksTie lists the nodes that have quorum only because of the vote of a replica without a
// disk, and would lose it if that went.
func BreaksTie(w *model.World, r *model.Resource) []string {
	d, ok := w.Definitions.Get(r.Definition)
	if !ok || !votesWithoutDisk(r) {
		return nil
	}
	if quorum, _ := w.Prop(d, KeyQuorum); quorum != drbd.QuorumMajority {
		return nil
	}
	rs := Replicas(w, r.Definition)
	var out []string
	for _, o := range rs {
		if o != r && membership.Votes(o) && joined(w, o, r) && !lacksQuorum(w, o) && votesOf(w, d, rs, o).tied() {
			out = append(out, o.Node)
		}
	}
	return out
}

// votesWithoutDisk tells whether DRBD counts a replica among the diskless voters that can break a tie.
func votesWithoutDisk(r *model.Resource) bool {
	return r.DRBD != nil && !r.DRBD.Client && !membership.Out(r) && !r.Inactive && membership.Diskless(r) && !membership.Votes(r)
}

// joined tells whether one of two nodes says that their kernels are connected.
func joined(w *model.World, a, b *model.Resource) bool {
	return Linked(w, a.Definition, a.Node, b.Node) || Linked(w, a.Definition, b.Node, a.Node)
}

// votes are what DRBD on one node goes by: the votes of diskful and of diskless members.
type votes struct{ disks, disksHere, others, othersHere int }

// votesOf counts the votes as the kernel of a node does. A former replica counts as missing
// until it is forgotten there. So does a replica on an offline node, even if it is still reported as
// connected: the controller notices a power failure several seconds before DRBD does.
func votesOf(w *model.World, d *model.Definition, rs []*model.Resource, o *model.Resource) votes {
	n := votes{disks: 1, disksHere: 1}
	add := func(disk, here bool) {
		total, present := &n.others, &n.othersHere
		if disk {
			total, present = &n.disks, &n.disksHere
		}
		*total++
		if here {
			*present++
		}
	}
	for _, p := range rs {
		if p != o && (membership.Votes(p) || votesWithoutDisk(p)) {
			add(membership.Votes(p), joined(w, o, p) && w.Online(p.Node))
		}
	}
	st, told := w.ResourceStatus.Get(o.Definition, o.Node)
	for _, f := range d.DRBD.Former {
		if !told || st.DRBD == nil || st.DRBD.Forgotten[f.NodeID] != f.Order {
			add(f.Disk, false)
		}
	}
	return n
}

// tied tells whether no majority of the disks is there, and with one diskless voter fewer no majority
// of the diskless voters would be there either.
func (n votes) tied() bool {
	return 2*n.disksHere <= n.disks && 2*(n.othersHere-1) <= n.others
}
