package drbd

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// attachTimeout is how long attaching a disk may make no progress while peers are connected; see Stall.
// Aborting the command is harmless, because DRBD continues the attach, or the next plan repeats it.
const attachTimeout = 15 * time.Second

// recoverFromStall waits for DRBD to finish negotiating a disk or exchanging a bitmap. If such an operation
// has stalled, it drops one connection and applies the configuration again, which reconnects the peer. DRBD
// rejects the disconnect if a Primary would lose quorum.
func (p *planner) recoverFromStall() error {
	if p.o.State == nil {
		return nil
	}
	for _, stall := range p.o.Stalls {
		switch {
		case stall == suspendedStall, stall.IsReconciliation && p.w.Resource.usesFencing(): // reconnecting is no remedy
		case stall.IsResyncSkipped:
			if p.startSkippedResync(stall) {
				return nil
			}
		case p.shouldTolerate(stall):
			p.out.Stalled = true
			p.wait("The resync of volume %d from %s has stalled, and the volume is in use on this node. The peer will "+
				"be reconnected once the volume is no longer in use, or once another node has all of its data.",
				stall.Volume, p.o.State.Connections[stall.Peer].Name)
		case stall.RemainingKiB > 0 && p.mayHoldDecidingVote():
			p.out.Stalled = true
			p.wait("The resync of volume %d from %s has stalled, and a reconnect could cost the Primary its quorum. "+
				"The peer will be reconnected once the missing disks are back, or the volume is no longer in use.",
				stall.Volume, p.o.State.Connections[stall.Peer].Name)
		default:
			p.out.Stalled = true
			p.reconnectStalled(stall)
			return nil
		}
	}
	p.waitForTransientStates()
	return nil
}

// shouldTolerate reports whether a stalled resync is left as it is. This is the case if applications depend
// on its connection: a reconnect would suspend their I/O, whereas the stall does not affect them.
func (p *planner) shouldTolerate(stall Stall) bool {
	return stall.RemainingKiB > 0 && p.o.State.InUse() && !p.hasDataWithout(stall.Peer)
}

// mayHoldDecidingVote reports whether a peer is Primary while a disk is missing. The source of a resync may then need
// the vote of its target, and a tiebreaker does not restore quorum after a reconnect.
func (p *planner) mayHoldDecidingVote() bool {
	links := p.o.State.Connections
	isPrimary := func(n Node) bool { return links[n.NodeID].PeerRole == drbd.RolePrimary }
	isMissing := func(n Node) bool { return links[n.NodeID].Connection != drbd.Connected }
	return slices.ContainsFunc(p.w.Resource.Options, isMajorityQuorum) &&
		slices.ContainsFunc(p.w.Resource.peers(), isPrimary) && slices.ContainsFunc(p.diskfulPeers(), isMissing)
}

// reconnectStalled drops the connection that a stall depends on.
func (p *planner) reconnectStalled(stall Stall) {
	id, reason := stall.Peer, fmt.Sprintf("the bitmap exchange of volume %d has stalled", stall.Volume)
	switch {
	case stall.RemainingKiB > 0:
		reason, p.out.RestartedResync = fmt.Sprintf("the resync of volume %d has stalled", stall.Volume), &stall
	case stall.IsReconciliation:
		reason = fmt.Sprintf("volume %d has not been reconciled after the loss of the Primary", stall.Volume)
	case stall.IsSizeMissing:
		reason = fmt.Sprintf("volume %d has not received its size", stall.Volume)
	case stall.Peer == localDisk:
		id, reason = p.leastNeededPeer(), fmt.Sprintf("the disk of volume %d is waiting for a reply that was lost",
			stall.Volume)
	}
	l, ok := p.o.State.Connections[id]
	if !ok {
		p.waitForTransientStates()
		return
	}
	isInUse := p.o.State.InUse() && !stall.IsReconciliation // Consistent disks serve no I/O
	if isInUse && !p.hasDataWithout(id) {
		p.reconnectInUse(id, l.Name, reason)
		return
	}
	p.requestAdjust()
	argv := []string{"drbdsetup", "disconnect", p.w.Resource.FullName(), fmt.Sprint(id)}
	// A normal disconnect is a cluster-wide state change. A stalled node cannot respond to one, so a
	// concurrent promotion, demotion or disconnect blocks it indefinitely (DRBD 9.3.3). It is still used if
	// either side is Primary, because DRBD rejects it if the Primary would lose data or quorum.
	if !isInUse && l.PeerRole != drbd.RolePrimary {
		argv = append(argv, "--force")
	}
	p.addCommand(provider.EffectModify, fmt.Sprintf("reconnect to %s: %s", l.Name, reason), argv...)
}

// reconnectInUse reconnects a peer that running applications depend on. It first configures DRBD to suspend
// I/O instead of failing it during the interruption. Applying the configuration again, once the peer is
// connected, restores the configured behavior.
func (p *planner) reconnectInUse(id int, peer, reason string) {
	name, node := p.w.Resource.FullName(), fmt.Sprint(id)
	p.removeLastApplied()
	p.suspendInsteadOfFailing("suspend I/O instead of failing it while the connection to " + peer + " is reestablished")
	p.addCommand(provider.EffectModify, fmt.Sprintf("disconnect from %s: %s", peer, reason), "drbdsetup", "disconnect",
		name, node, "--force")
	p.addCommand(provider.EffectModify, "reconnect to "+peer, "drbdsetup", "connect", name, node)
	p.stop = true
}

// suspendInsteadOfFailing makes DRBD suspend I/O instead of failing it when data or quorum is lost. Applying
// the configuration again restores the configured behavior.
func (p *planner) suspendInsteadOfFailing(why string) {
	p.addCommand(provider.EffectModify, why, "drbdsetup", "resource-options", p.w.Resource.FullName(),
		"--on-no-data-accessible=suspend-io", "--on-no-quorum=suspend-io")
}

// reconnectSuspended handles a resource whose I/O is suspended because a connection was dropped, and whose
// configuration has yet to be applied again. Applying the configuration would fail the suspended I/O, so the
// peers are reconnected first. The configuration is applied without waiting if no I/O is suspended, for example
// after an interrupted first adjust, if a new volume has no disk yet, and if I/O has stayed suspended for
// maxStallTimeout.
func (p *planner) reconnectSuspended() error {
	s, linked := p.o.State, p.w.Resource.linkedPeers()
	if s == nil || !s.InUse() {
		return nil
	}
	suspended := s.Suspended.NoData || s.Suspended.Quorum
	adjustPending := bytes.Equal(Body(p.o.File), Body(p.configText)) &&
		!bytes.Equal(Body(p.o.LastApplied), Body(p.configText))
	if !suspended || !adjustPending || slices.Contains(p.o.Stalls, suspendedStall) {
		return nil
	}
	if slices.ContainsFunc(p.volumesToAttachInUse(), func(n int) bool { return p.w.Meta[n].IsAdding }) {
		return nil // the missing vote may be that of the local disk
	}
	for _, n := range linked {
		if _, exists := s.Connections[n.NodeID]; !exists {
			return nil
		}
	}
	for _, n := range linked {
		if s.Connections[n.NodeID].Connection == drbd.StandAlone && !p.hasTakeoverRecord(n) {
			p.addCommand(provider.EffectModify, "reconnect to "+n.Name+" so that I/O can resume", "drbdsetup",
				"connect", p.w.Resource.FullName(), fmt.Sprint(n.NodeID))
		}
	}
	p.wait("I/O is suspended until a peer with the data reconnects.")
	p.stop = true
	return nil
}

// waitForTransientStates waits for short-lived states to end. A disk that is attaching or negotiating is left
// untouched.
func (p *planner) waitForTransientStates() {
	s := p.o.State
	if len(pendingReconciliations(*s)) > 0 && !p.w.Resource.usesFencing() {
		p.wait("The replicas are comparing the last writes of the lost Primary.")
	}
	if len(skippedResyncs(*s)) > 0 && !p.mayMissPrimary() {
		p.out.rescanWithin(negotiationTimeout)
	}
	if len(unfinishedPauses(*s)) > 0 {
		p.out.rescanWithin(pausedResyncTimeout / 2)
	}
	if len(missingSizes(*s)) > 0 {
		p.wait("A volume has not received its size from the diskful replicas.")
	}
	for _, n := range slices.Sorted(maps.Keys(s.Devices)) {
		switch s.Devices[n].Disk {
		case "Attaching":
			p.wait("The disk of volume %d is being attached.", n)
			p.stop = true
		case diskNegotiating:
			p.wait("The data of volume %d is being compared with the data on its peers.", n)
			p.stop = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.Connections)) {
		for _, n := range slices.Sorted(maps.Keys(s.Connections[id].Volumes)) {
			if transientStates(*s)[Stall{Volume: n, Peer: id}] {
				p.wait("Volume %d is exchanging bitmaps with its replica on %s.", n, s.Connections[id].Name)
			}
		}
	}
}

// leastNeededPeer returns the connected peer whose loss matters least, or -1 if no peer has a disk. Losing
// any connection ends the negotiation of a disk.
func (p *planner) leastNeededPeer() int {
	links := maps.Clone(p.o.State.Connections)
	maps.DeleteFunc(links, func(_ int, l Link) bool { return l.Connection != drbd.Connected })
	ids := slices.Sorted(maps.Keys(links))
	if !slices.ContainsFunc(ids, func(id int) bool { return hasDisk(links[id]) }) {
		return -1
	}
	cost := func(id int) int {
		switch {
		case links[id].PeerRole == drbd.RolePrimary:
			return 3
		case !hasDisk(links[id]):
			return 2 // Dropping it would not end the stalled exchange with a diskful peer.
		case !p.hasDataWithout(id):
			return 1
		}
		return 0
	}
	return slices.MinFunc(ids, func(a, b int) int { return cost(a) - cost(b) })
}

func hasDisk(l Link) bool {
	for _, v := range l.Volumes {
		if v.Disk != drbd.DiskDiskless && v.Disk != "DUnknown" {
			return true
		}
	}
	return false
}

// hasDataWithout reports whether all volumes still have access to UpToDate data without the given peer.
func (p *planner) hasDataWithout(id int) bool {
	rest := p.o.State.Clone()
	delete(rest.Connections, id)
	for n, d := range rest.Devices {
		if d.Disk != drbd.DiskUpToDate && len(rest.upToDatePeers(n)) == 0 {
			return false
		}
	}
	return true
}

// requestAdjust makes the plan apply the configuration even if DRBD already runs it.
func (p *planner) requestAdjust() {
	if !p.forceAdjust {
		p.removeLastApplied()
	}
	p.forceAdjust = true
}

// removeLastApplied removes the last-applied file, so that even after a crash it is evident that the
// configuration must be applied again.
func (p *planner) removeLastApplied() {
	if p.o.LastApplied != nil && bytes.Equal(Body(p.o.LastApplied), Body(p.configText)) {
		p.out.Steps = append(p.out.Steps, provider.Step{Remove: p.w.LastAppliedPath(), Effect: provider.EffectModify,
			RecordOnly: true, Why: "mark the DRBD configuration as not yet applied"})
	}
}
