package store

import (
	"context"
	"time"
)

// Shared is a store that several controllers use at the same time. One of them leads.
type Shared interface {
	Store
	// Leader says who holds the lease, and what that controller has announced since it took
	// it; nothing if it has not yet.
	Leader(ctx context.Context) (Lease, []byte, error)
	// Announce tells the other controllers something, such as how to reach the leader. It is
	// fenced by the lease's epoch like a write, and is no part of the content.
	Announce(ctx context.Context, lease Lease, notice []byte) error
	// Advance lets revision and epoch go beyond those that another database has given out, whose
	// content is to be taken over: satellites would refuse a controller that begins below. It
	// answers the lease in the new epoch, and the revision to write on.
	Advance(ctx context.Context, lease Lease, rev, epoch uint64) (Lease, uint64, error)
}

// KindHeldBack is the kind of records that say why nodes get no orders until an operator
// agrees. Their data is a text.
const KindHeldBack = "held-back"

// KeyHeldBack is the key of the one such record.
const KeyHeldBack = "import"

// Notice is an announcement as it is stored: it ends with its epoch.
type Notice struct {
	Epoch uint64 `json:"epoch"`
	Text  []byte `json:"text,omitempty"`
}

// Of gives the announcement of the leader.
func (n Notice) Of(l Lease) []byte {
	if l.Holder == "" || n.Epoch != l.Epoch {
		return nil
	}
	return n.Text
}

// Watch finds out that a leader is gone. It does not compare the clocks of two hosts: a
// leader is gone when its lease has not been renewed for as long as it lasts.
type Watch struct {
	seen  Lease
	since time.Time
}

// Gone tells, with a lease that was read at a time, whether another controller may take it.
func (w *Watch) Gone(l Lease, now time.Time, ttl time.Duration) bool {
	if l.Holder == "" {
		return true
	}
	if l.Epoch != w.seen.Epoch || l.Holder != w.seen.Holder || !l.Until.Equal(w.seen.Until) {
		w.seen, w.since = l, now
		return false
	}
	return now.Sub(w.since) >= ttl
}
