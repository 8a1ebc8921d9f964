package drbd

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// PrimaryHistory is what the scans have shown about the Primaries of a resource. It is lost when the satellite
// restarts, because a record could be outdated by then.
type PrimaryHistory struct {
	// IsFirst reports that the node has been the only Primary at some time since its promotion.
	IsFirst bool
	// IsSecond reports that the node was promoted beside another Primary, and has not been the only one since. After
	// a restart, neither is set.
	IsSecond bool
	// SuspendedFor is how long I/O has been suspended for fencing.
	SuspendedFor time.Duration
	// IsStartKnown reports that the suspension has not begun before the first scan.
	IsStartKnown bool
	Rival        Rival
}

// primaryRecord is the state from which a PrimaryHistory is derived.
type primaryRecord struct {
	isFirst bool
	// isSecond is also set on a Secondary that would be the second Primary.
	isSecond bool
	// peers lists the node IDs of the peers that were Primary when they were last connected.
	peers          []int
	suspendedSince time.Time
	// hasSeenNoSuspension is set after a scan that has found I/O running.
	hasSeenNoSuspension bool
	rival               Rival
}

// next returns the record after a scan.
func (old primaryRecord) next(s State, now time.Time) (r primaryRecord) {
	for id, l := range s.Connections {
		if l.PeerRole == drbd.RolePrimary || (l.Connection != drbd.Connected && slices.Contains(old.peers, id)) {
			r.peers = append(r.peers, id)
		}
	}
	isAlone := len(r.peers) == 0 && !s.Suspended.Fencing
	r.isFirst = s.Role == drbd.RolePrimary && (old.isFirst || isAlone)
	r.isSecond = !isAlone && (old.isSecond || s.Role != drbd.RolePrimary)
	r.hasSeenNoSuspension = old.hasSeenNoSuspension || !s.Suspended.Fencing
	if s.Suspended.Fencing {
		r.suspendedSince = cmp.Or(old.suspendedSince, now)
	}
	return r
}

// recordPrimaries records the roles that a scan found.
func (l *Layer) recordPrimaries(ctx context.Context, h hostio.Host, states map[string]State) {
	rivals := findRivals(ctx, h, states)
	l.mu.Lock()
	defer l.mu.Unlock()
	next, now := map[string]primaryRecord{}, time.Now()
	for name, s := range states {
		if s.hasPrimary() || s.Suspended.Fencing {
			r := l.primaries[name].next(s, now)
			r.rival = rivals[name]
			next[name] = r
		}
	}
	l.primaries = next
}

// findRivals reads the kernel log if a resource is suspended for fencing. The result is keyed by resource name.
func findRivals(ctx context.Context, h hostio.Host, states map[string]State) map[string]Rival {
	readLog := sync.OnceValues(func() (string, error) { return kernelLog(ctx, h) })
	rivals := map[string]Rival{}
	for name, s := range states {
		if !s.Suspended.Fencing {
			continue
		}
		log, err := readLog()
		if err != nil {
			return nil // an unknown rival leaves the decision to the controller
		}
		var unreachable uint64
		for id, l := range s.Connections {
			if l.Connection != drbd.Connected {
				unreachable |= 1 << id
			}
		}
		rivals[name] = findRival(log, name, unreachable)
	}
	return rivals
}

func (l *Layer) primaryHistory(resource string) PrimaryHistory {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.primaries[resource]
	h := PrimaryHistory{IsFirst: r.isFirst, IsSecond: r.isSecond, IsStartKnown: r.hasSeenNoSuspension, Rival: r.rival}
	if !r.suspendedSince.IsZero() {
		h.SuspendedFor = time.Since(r.suspendedSince)
	}
	return h
}
