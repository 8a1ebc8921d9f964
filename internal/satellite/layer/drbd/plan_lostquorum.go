package drbd

import (
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// signalLostQuorum keeps a diskless Primary from writing to a disk that has lost quorum.
//
// A diskless node has quorum while one of its disks has. DRBD 9.3.3 records that a disk has lost it, but counts again
// only with its next state change (drbd_state.c, state_has_changed). If the Primary has noticed a partition before the
// disk did, there is none, and it writes on in the minority. The flag of pause-sync is a state change that reaches the
// peer, and has no other meaning toward a node without a disk.
func (p *planner) signalLostQuorum() error {
	if p.o.State == nil {
		return nil
	}
	for _, n := range p.w.Resource.linkedPeers() {
		l := p.o.State.Connections[n.NodeID]
		for _, volume := range slices.Sorted(maps.Keys(l.Volumes)) {
			local, peer := p.o.State.Devices[volume], l.Volumes[volume]
			isInMinority := local.Disk == drbd.DiskUpToDate && local.Quorum == drbd.No
			isNeeded := isInMinority && n.Diskless && l.PeerRole == drbd.RolePrimary
			if peer.Client != drbd.Yes || peer.hasPauseFlag() == isNeeded {
				continue
			}
			command, why := "resume-sync", "withdraw the signal of lost quorum from "+n.Name
			if isNeeded {
				command, why = "pause-sync", "signal the loss of quorum to the diskless Primary "+n.Name
			}
			p.addCommand(provider.EffectModify, why,
				"drbdsetup", command, p.w.Resource.FullName(), strconv.Itoa(n.NodeID), strconv.Itoa(volume))
		}
	}
	return nil
}

// pinDisklessQuorum replaces "majority" with the number of disks that it stands for, on a diskless node.
//
// With "majority", DRBD 9.3.3 stops counting the disks that were unreachable while a node still had quorum, unless they
// are a majority (drbd_state.c, calc_quorum). A diskless node has quorum from its disk for a moment longer than that
// disk has. It would then keep it for good with one of two disks, while the other has quorum with a tiebreaker.
func pinDisklessQuorum(r *Resource) {
	me, _ := r.localNode()
	if !me.Diskless || !slices.ContainsFunc(r.Options, isMajorityQuorum) {
		return
	}
	r.Options = withOption(r.Options, Option{Name: "quorum", Value: strconv.Itoa(r.diskCount()/2 + 1)})
}

func isMajorityQuorum(o Option) bool { return o.Name == "quorum" && o.Value == drbd.QuorumMajority }

func (r *Resource) diskCount() int {
	return len(slices.DeleteFunc(slices.Clone(r.Nodes), func(n Node) bool { return n.Diskless }))
}
