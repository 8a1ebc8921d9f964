package drbd

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// diskNegotiating is the state of a disk that was attached while peers are connected. It lasts until every
// peer has reported how its data relates to the data on the disk.
const diskNegotiating = "Negotiating"

// Timeouts for operations that DRBD normally completes almost instantly. A bitmap has 32 MiB per TiB of
// volume size; its exchange gets bitmapBaseTimeout plus one second per MiB, up to maxStallTimeout. A resync
// makes progress several times per second, no matter how slow it is.
const (
	negotiationTimeout   = 5 * time.Second
	bitmapBaseTimeout    = 30 * time.Second
	maxStallTimeout      = 5 * time.Minute
	resyncStallTimeout   = time.Minute
	skippedResyncTimeout = 10 * time.Second
	// pausedResyncTimeout is well below the 42 seconds after which a Primary gives up on a peer.
	pausedResyncTimeout = 8 * time.Second
)

// suspendedStall is the Stall of a resource whose I/O is suspended because it has no data or no quorum.
var suspendedStall = Stall{Volume: -1, Peer: localDisk}

// localDisk is the value of Stall.Peer for a stall of the local disk.
const localDisk = -1

// Stall is a DRBD operation that will not complete without intervention. DRBD 9 loses a peer's reply if it
// arrives before the local disk is ready for it. The disk then stays Negotiating, its device is blocked, and
// the peer waits forever in the bitmap exchange. DRBD 9.3.3 may also stop requesting blocks when a resync
// switches from one peer to another. Dropping a connection makes DRBD start over.
type Stall struct {
	Volume int
	// Peer is the node ID of the peer with which the bitmap exchange or the resync has stalled. It is
	// localDisk for a disk that is stuck in Negotiating or Outdated.
	Peer int
	// RemainingKiB is the amount of data that a stalled resync still has to receive, unchanged for the
	// duration of the stall. It is 0 for other stalls.
	RemainingKiB int64
	// IsPaused is set if the resync is paused with unfinished requests, and nothing has arrived since ReceivedKiB.
	IsPaused    bool
	ReceivedKiB int64
	// IsReconciliation is set if both disks stay Consistent after the loss of a Primary.
	IsReconciliation bool
	// IsSizeMissing is set if a diskless volume has not learned its size from the peer.
	IsSizeMissing bool
	// IsResyncSkipped is set if the local disk stays Outdated beside an UpToDate peer.
	IsResyncSkipped bool
}

// stallTimes records, by resource, when each potential stall was first seen by a scan.
type stallTimes map[string]map[Stall]time.Time

// update returns the potential stalls of the latest scan with the times when they were first seen. Stalls
// that the scan no longer shows are dropped.
func (s stallTimes) update(states map[string]State, now time.Time) stallTimes {
	next := stallTimes{}
	for name, state := range states {
		seen := transientStates(state)
		maps.Copy(seen, incomingResyncs(state))
		maps.Copy(seen, unfinishedPauses(state))
		maps.Copy(seen, pendingReconciliations(state))
		maps.Copy(seen, missingSizes(state))
		maps.Copy(seen, skippedResyncs(state))
		for stall := range seen {
			since, known := s[name][stall]
			if !known {
				since = now
			}
			if next[name] == nil {
				next[name] = map[Stall]time.Time{}
			}
			next[name][stall] = since
		}
	}
	return next
}

// transientStates returns the states of a resource that are short-lived in normal operation.
func transientStates(s State) map[Stall]bool {
	out := map[Stall]bool{}
	if s.Suspended.NoData || s.Suspended.Quorum {
		out[suspendedStall] = true
	}
	for n, d := range s.Devices {
		if d.Disk == diskNegotiating {
			out[Stall{Volume: n, Peer: localDisk}] = true
		}
	}
	for id, l := range s.Connections {
		for n, p := range l.Volumes {
			if l.Connection == drbd.Connected && drbd.IsStartingSync(p.Replication) {
				out[Stall{Volume: n, Peer: id}] = true
			}
		}
	}
	return out
}

// incomingResyncs returns the running resyncs for which this node is the target. Each key includes the
// remaining amount, so it stays the same only if the resync makes no progress.
func incomingResyncs(s State) map[Stall]bool {
	out := map[Stall]bool{}
	for id, l := range s.Connections {
		for n, p := range l.Volumes {
			receiving := l.Connection == drbd.Connected && p.Replication == drbd.SyncTarget
			if receiving && p.ResyncSuspended == "no" && p.OutOfSyncKiB > 0 {
				out[Stall{Volume: n, Peer: id, RemainingKiB: p.OutOfSyncKiB}] = true
			}
		}
	}
	return out
}

// unfinishedPauses returns the paused incoming resyncs that still have requests. DRBD 9.3.3 delays the discards of
// a thin resync to merge them with the next ones, which a paused resync never requests. A write to those blocks then
// hangs on both nodes, until the resync continues or its connection is dropped.
func unfinishedPauses(s State) map[Stall]bool {
	out := map[Stall]bool{}
	for id, l := range s.Connections {
		for n, p := range l.Volumes {
			if p.Replication == drbd.PausedSyncT && p.OutOfSyncKiB > 0 && p.Pending+p.Unacked > 0 {
				out[Stall{Volume: n, Peer: id, RemainingKiB: p.OutOfSyncKiB, IsPaused: true,
					ReceivedKiB: p.ReceivedKiB}] = true
			}
		}
	}
	return out
}

// resetStall restarts the timeout of a stall, so that the next recovery attempt waits as long as the first.
func (l *Layer) resetStall(resource string, stall Stall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.stalls[resource], stall)
}

// recordStalls records the potential stalls that a scan found.
func (l *Layer) recordStalls(states map[string]State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stalls = l.stalls.update(states, time.Now())
}

// expiredStalls returns the stalls of a resource that have exceeded their timeout. Stalls of the local disk
// come first.
func (l *Layer) expiredStalls(resource string, state State) []Stall {
	l.mu.Lock()
	seen := maps.Clone(l.stalls[resource])
	l.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(seen, func(stall Stall, since time.Time) bool {
		return now.Sub(since) < stall.timeout(state.Devices[stall.Volume].SizeKiB)
	})
	return slices.SortedFunc(maps.Keys(seen), func(a, b Stall) int {
		if a.Peer != b.Peer {
			return a.Peer - b.Peer
		}
		return a.Volume - b.Volume
	})
}

// timeout returns how long the operation may take on a volume of the given size.
func (stall Stall) timeout(sizeKiB int64) time.Duration {
	switch {
	case stall == suspendedStall:
		return maxStallTimeout
	case stall.IsPaused:
		return pausedResyncTimeout
	case stall.RemainingKiB > 0:
		return resyncStallTimeout
	case stall.IsResyncSkipped:
		return skippedResyncTimeout
	case stall.Peer == localDisk, stall.IsReconciliation, stall.IsSizeMissing:
		return negotiationTimeout
	}
	bitmapMiB := sizeKiB / drbd.DefaultBitmapBlockKiB / 8 >> 20
	return min(bitmapBaseTimeout+time.Duration(bitmapMiB)*time.Second, maxStallTimeout)
}
