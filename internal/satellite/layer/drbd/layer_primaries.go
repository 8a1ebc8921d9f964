package drbd

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// PrimaryHistory is what the scans have shown about the Primaries of a resource. It is lost when the satellite
// restarts, because a record could be outdated by then.
type PrimaryHistory struct {
	// IsFirst reports that the node has been the only Primary at some time since its promotion.
	IsFirst bool
	// SuspendedFor is how long I/O has been suspended for fencing.
	SuspendedFor time.Duration
}

// primaryRecord is the state from which a PrimaryHistory is derived.
type primaryRecord struct {
	isFirst bool
	// peers lists the node IDs of the peers that were Primary when they were last connected.
	peers          []int
	suspendedSince time.Time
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
	if s.Suspended.Fencing {
		r.suspendedSince = cmp.Or(old.suspendedSince, now)
	}
	return r
}

// recordPrimaries records the roles that a scan found.
func (l *Layer) recordPrimaries(states map[string]State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	next, now := map[string]primaryRecord{}, time.Now()
	for name, s := range states {
		if s.hasPrimary() || s.Suspended.Fencing {
			next[name] = l.primaries[name].next(s, now)
		}
	}
	l.primaries = next
}

func (l *Layer) primaryHistory(resource string) PrimaryHistory {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.primaries[resource]
	h := PrimaryHistory{IsFirst: r.isFirst}
	if !r.suspendedSince.IsZero() {
		h.SuspendedFor = time.Since(r.suspendedSince)
	}
	return h
}
