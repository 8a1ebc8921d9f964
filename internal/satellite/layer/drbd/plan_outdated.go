package drbd

// DRBD 9.3.3 can outdate a disk for a resync that its peer never starts. The disk then stays Outdated although it is
// connected to the Primary, which no longer sends it any writes. A resync of a third disk from it stalls, and with it
// the Primary's I/O. A reconnect is no remedy: the disk still receives the current UUID, so DRBD would drop the
// out-of-sync marks without a resync. It may have done so already, so the disk gets all data again.

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// skippedResyncs returns the volumes whose local disk is Outdated beside an UpToDate peer, without any resync.
func skippedResyncs(s State) map[Stall]bool {
	out := map[Stall]bool{}
	for n, d := range s.Devices {
		isIdle, hasSource := true, false
		for _, l := range s.Connections {
			peer := l.Volumes[n]
			isEstablished := peer.Replication == "Established"
			isIdle = isIdle && (isEstablished || l.Connection != drbd.Connected)
			hasSource = hasSource || (isEstablished && peer.Disk == drbd.DiskUpToDate)
		}
		if d.Disk == drbd.DiskOutdated && isIdle && hasSource {
			out[Stall{Volume: n, Peer: localDisk, IsResyncSkipped: true}] = true
		}
	}
	return out
}

// startSkippedResync reports whether it has added a step.
func (p *planner) startSkippedResync(stall Stall) bool {
	s := p.o.State
	sources := p.o.peersWithData(stall.Volume)
	if len(sources) == 0 || p.mayMissPrimary() {
		return false
	}
	isPrimary := func(id int) bool { return s.Connections[id].PeerRole == drbd.RolePrimary }
	source := sources[max(0, slices.IndexFunc(sources, isPrimary))]
	p.out.Stalled, p.out.RestartedResync = true, &stall
	p.out.Steps = append(p.out.Steps, refusableStep(
		fmt.Sprintf("resync volume %d from %s: the disk has stayed Outdated", stall.Volume, s.Connections[source].Name),
		hostio.Command("drbdsetup", "invalidate", strconv.Itoa(s.Devices[stall.Volume].Minor),
			"--sync-from-peer-node-id="+strconv.Itoa(source))))
	return true
}

// mayMissPrimary reports whether a node that is not connected may be Primary. The local disk is then meant to be
// Outdated, and would be so again after a resync.
func (p *planner) mayMissPrimary() bool {
	r, links := p.w.Resource, p.o.State.Connections
	isMissing := func(n Node) bool { return links[n.NodeID].Connection != drbd.Connected }
	allowsTwo := func(o Option) bool { return o.Name == "allow-two-primaries" && o.Value != "no" }
	mayHaveTwo := slices.ContainsFunc(r.Net, allowsTwo) ||
		slices.ContainsFunc(r.Connections, func(c Connection) bool { return slices.ContainsFunc(c.Net, allowsTwo) })
	return slices.ContainsFunc(r.peers(), isMissing) && (mayHaveTwo || !p.o.State.hasPrimary())
}
