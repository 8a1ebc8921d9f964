package store

import (
	"context"
	"time"
)

// Shared is a store that several controllers use concurrently. One of them is the leader.
type Shared interface {
	Store
	// Leader returns the current lease and the notice that its holder has published since acquiring it. The
	// notice is nil if the holder has published none.
	Leader(ctx context.Context) (Lease, []byte, error)
	// PublishNotice stores a message for the other controllers, such as the leader's address. Like a write,
	// it is fenced by the lease's epoch. The notice is not one of the records.
	PublishNotice(ctx context.Context, lease Lease, notice []byte) error
	// Advance raises the revision and epoch above those of another database whose content is about to be
	// imported, because satellites reject a controller with lower values. It returns the lease in the new
	// epoch and the base revision for the next write.
	Advance(ctx context.Context, lease Lease, rev, epoch uint64) (Lease, uint64, error)
}

// KindSafeMode is the kind of the record that keeps the controller in safe mode until an operator confirms
// the database. The record's data is the reason, as a string.
const KindSafeMode = "held-back"

// KeySafeMode is the key of the only KindSafeMode record.
const KeySafeMode = "import"

// Notice is the stored form of a message from the leader to the other controllers. It is valid only during
// its epoch.
type Notice struct {
	Epoch uint64 `json:"epoch"`
	Text  []byte `json:"text,omitempty"`
}

// TextFor returns the text of the notice if it was published under the lease l, and nil otherwise.
func (n Notice) TextFor(l Lease) []byte {
	if l.Holder == "" || n.Epoch != l.Epoch {
		return nil
	}
	return n.Text
}

// LeaseWatcher detects that a leader has failed. It does not compare the clocks of different hosts: a leader
// has failed if its lease has not been renewed for a full lease duration.
type LeaseWatcher struct {
	seen  Lease
	since time.Time
}

// IsExpired reports whether another controller may acquire the lease l, which was read at the time now.
func (w *LeaseWatcher) IsExpired(l Lease, now time.Time, ttl time.Duration) bool {
	if l.Holder == "" {
		return true
	}
	if l.Epoch != w.seen.Epoch || l.Holder != w.seen.Holder || !l.Until.Equal(w.seen.Until) {
		w.seen, w.since = l, now
		return false
	}
	return now.Sub(w.since) >= ttl
}
