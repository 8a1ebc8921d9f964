package drbd

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// reconnect reestablishes StandAlone connections if the instruction requests it. Local data is discarded only
// on an explicit request for that specific peer, only while the connection is StandAlone, and never while the
// resource is in use on this node. This stage runs before adjust, which would connect without
// --discard-my-data.
func (p *planner) reconnect() error {
	s := p.o.State
	if s == nil {
		return nil
	}
	if p.cancelDiscard(s); p.stop {
		return nil
	}
	if p.restart(s); p.stop {
		return nil
	}
	if p.forceUpToDate(s); p.stop {
		return nil
	}
	for _, n := range p.w.Resource.linkedPeers() {
		discard := slices.Contains(p.w.Discard, n.NodeID)
		l, ok := s.Connections[n.NodeID]
		requested := discard || slices.Contains(p.w.Reconnect, n.NodeID)
		if !ok || l.Connection != drbd.StandAlone || !requested {
			continue
		}
		if !discard && slices.Contains(p.w.RecentReconnects, n.NodeID) {
			p.wait("The connection to %s dropped again immediately after reconnecting. It will be retried later.",
				n.Name)
			continue
		}
		// Do not wait for a disk that is itself waiting for a peer to compare with.
		if volume := p.firstDetachedVolume(); volume >= 0 && (discard || !slices.Contains(p.omittedDisks, volume)) {
			p.wait("The connection to %s can be reestablished once the disk of volume %d is attached.", n.Name, volume)
			continue
		}
		if !discard {
			p.out.ReconnectedPeers = append(p.out.ReconnectedPeers, n.NodeID)
			p.requestAdjust()
			p.addCommand(provider.EffectModify, "reconnect to "+n.Name+", clearing any earlier request to discard data",
				"drbdsetup", "del-peer", p.w.Resource.FullName(), fmt.Sprint(n.NodeID))
			continue
		}
		argv := []string{"drbdsetup", "connect", p.w.Resource.FullName(), fmt.Sprint(n.NodeID)}
		if s.InUse() {
			return apierror.New(v1.FailInUse,
				"Resource '%s' on this node cannot discard its data in favor of the data on %s.",
				p.w.Resource.FullName(), n.Name).
				Because("it is in use on this node").
				Fix("Unmount it or stop the processes that use it.").Ref("RscDfn", p.w.Resource.Name)
		}
		p.addCommand(provider.EffectDestroy,
			fmt.Sprintf("reconnect to %s and sync from it, discarding the data that was written only on this node",
				n.Name),
			append(argv, "--discard-my-data")...)
		p.out.Steps[len(p.out.Steps)-1].Destructive = true
	}
	return nil
}

// cancelDiscard deletes connections from the kernel that were started with --discard-my-data, after that
// request has been canceled. DRBD does not display the flag and keeps it even across a disconnect and a plain
// connect; only deleting the connection clears it. The connection is recreated once the controller has seen
// the cancellation.
func (p *planner) cancelDiscard(s *State) {
	for _, n := range p.w.Resource.linkedPeers() {
		if !slices.Contains(p.w.CancelDiscard, n.NodeID) {
			continue
		}
		l, exists := s.Connections[n.NodeID]
		if exists && l.Connection == drbd.Connected {
			continue
		}
		p.stop = true
		if !exists {
			continue
		}
		p.removeLastApplied()
		for _, verb := range []string{"disconnect", "del-peer"} {
			p.addCommand(provider.EffectModify,
				fmt.Sprintf("cancel discarding local data in favor of %s, which could not be reached in time", n.Name),
				"drbdsetup", verb, p.w.Resource.FullName(), fmt.Sprint(n.NodeID))
		}
	}
}

// restart takes down a diskless replica that is not in use and is not connected to any UpToDate peer. A
// running replica remembers the generation of the data that it has seen and rejects older data. After the
// restart, it accepts the data that the peers have. The same applies to a replica whose disks are only partly attached.
func (p *planner) restart(s *State) {
	if !p.w.Restart || s.InUse() {
		return
	}
	for _, n := range p.w.Resource.linkedPeers() {
		if l := s.Connections[n.NodeID]; !n.Diskless && l.Connection == drbd.Connected && !p.hasStaleVolume(l) {
			return
		}
	}
	hasDetachedVolume := false
	for _, v := range p.w.Resource.volumes() {
		if !p.isAttached(v.Number) {
			hasDetachedVolume = true
		} else if p.localNode().Diskless || len(s.upToDatePeers(v.Number)) == 0 {
			return // the peers may depend on this disk
		}
	}
	if !hasDetachedVolume {
		return
	}
	p.stop, p.out.Restarts = true, true
	p.removeLastApplied()
	p.addCommand(provider.EffectModify,
		"restart the resource because no replica still has the data that this node has seen", "drbdsetup", "down",
		p.w.Resource.FullName())
}

// hasStaleVolume reports whether this node sees any volume of a connected peer as not UpToDate.
func (p *planner) hasStaleVolume(l Link) bool {
	return slices.ContainsFunc(p.w.Resource.volumes(), func(v Volume) bool {
		return l.Volumes[v.Number].Disk != drbd.DiskUpToDate
	})
}

// firstDetachedVolume returns a volume whose disk should be attached but is not, or -1 if there is none.
func (p *planner) firstDetachedVolume() int {
	for _, v := range p.w.Resource.volumes() {
		wantsDisk := !p.localNode().Diskless && !v.OmitLocalDisk && !p.w.SkipDisk
		if wantsDisk && !p.isAttached(v.Number) {
			return v.Number
		}
	}
	return -1
}
