package drbd

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

const (
	pingTimeoutUnit = 100 * time.Millisecond
	// maxPingTimeout is the highest value that DRBD accepts.
	maxPingTimeout = 30 * time.Second
	// quorumNoticeMargin is the time that a disk gets to tell a diskless Primary that it has lost quorum.
	quorumNoticeMargin = time.Second
	// disklessPingInterval adds as little as possible to the pause that the longer timeout causes.
	disklessPingInterval = time.Second
)

// outlastDisks makes the connections between a diskless Primary and its disks the last to fail in a partition.
//
// A diskless node has quorum while one of its disks has. If both are cut off together, and the Primary noticed it
// first, it would acknowledge writes that only this disk has, and the majority would go on without them. A write waits
// for every connected disk, so a longer ping timeout keeps it pending until the disk has reported the loss of quorum.
// Both ends need it: if packets still pass in one direction, the Primary sees a disk close the connection.
// Other roles keep the short timeout, because it delays every failover.
func (p *planner) outlastDisks(r *Resource) {
	s, me := p.o.State, p.localNode()
	if s == nil || !r.canStrandDisklessPrimary() {
		return
	}
	timeout := Option{Name: "ping-timeout", Value: strconv.Itoa(int(r.disklessPingTimeout() / pingTimeoutUnit))}
	interval := Option{Name: "ping-int", Value: strconv.Itoa(int(disklessPingInterval / time.Second))}
	for _, n := range r.peers() {
		isToDisk := me.Diskless && s.Role == drbd.RolePrimary && !n.Diskless
		isFromDisk := n.Diskless && s.Connections[n.NodeID].PeerRole == drbd.RolePrimary && !me.Diskless
		if isToDisk || isFromDisk {
			c := r.connection(r.Local, n.Name)
			c.Net = withOption(withOption(c.Net, timeout), interval)
			r.Connections = withConnection(r.Connections, c)
		}
	}
}

// canStrandDisklessPrimary reports whether two other nodes can have quorum while a diskless node reaches a disk.
func (r *Resource) canStrandDisklessPrimary() bool {
	disks := r.diskCount()
	return r.hasExclusiveQuorum() && disks >= 2 && len(r.Nodes) > max(disks, 3)
}

// disklessPingTimeout returns the time within which a disk notices a partition and reports it. A satellite does not
// know the options of connections between other nodes, so it assumes that they are no slower than its own.
func (r *Resource) disklessPingTimeout() (limit time.Duration) {
	for _, n := range r.Nodes { // the local node stands for the options of the resource
		limit = max(limit, detectionTime(r.effectiveNet(n))+quorumNoticeMargin)
	}
	return min(limit, maxPingTimeout)
}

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
