package store

import (
	"context"
	"fmt"
	"time"
)

// Shared is a store that several controllers use concurrently. One of them is the leader.
type Shared interface {
	Store
	// Leader returns the current lease and the notice that its holder has published since acquiring it. The
	// notice is nil if the holder has published none.
	Leader(ctx context.Context) (Lease, []byte, error)
	// ChangeLease atomically replaces the stored lease by the result of change, and returns that result. It may
	// call change more than once, also with the result of an earlier call.
	ChangeLease(ctx context.Context, change func(Lease) (Lease, error)) (Lease, error)
	// PublishNotice stores a message for the other controllers, such as the leader's address. Like a write,
	// it is fenced by the lease's epoch. The notice is not one of the records.
	PublishNotice(ctx context.Context, lease Lease, notice []byte) error
	// Advance raises the revision and epoch above those of another database whose content is about to be
	// imported, because satellites reject a controller with lower values. It returns the lease in the new
	// epoch and the base revision for the next write.
	Advance(ctx context.Context, lease Lease, rev, epoch uint64) (Lease, uint64, error)
}

// Claim renews the lease if holder has it, and otherwise acquires it if it is still exactly the lease seen. It
// returns ErrLeaseHeld in all other cases. Unlike Store.Lead, it does not compare the clocks of different
// hosts, so a controller whose clock is ahead cannot take a lease that is being renewed.
func Claim(ctx context.Context, db Shared, seen Lease, holder string, now time.Time, ttl time.Duration) (Lease, error) {
	return db.ChangeLease(ctx, func(stored Lease) (Lease, error) {
		if stored.Holder != holder && !stored.Equal(seen) {
			return Lease{}, fmt.Errorf("%w: the lease has changed, and is in epoch %d", ErrLeaseHeld, stored.Epoch)
		}
		stored.Until = time.Time{}
		return stored.Next(holder, now, ttl)
	})
}

// RecordID identifies a record.
type RecordID struct{ Kind, Key string }

// ReadFunc returns the records with the given IDs, in the same order. A record that does not exist has nil
// Data. An unreadable record is an error.
type ReadFunc func(ids []RecordID) ([]Record, error)

// Viewer is a store that can read individual records, so that a standby can follow its changes.
type Viewer interface {
	// View calls fn with the current revision and a function that reads records as of that revision.
	View(ctx context.Context, fn func(rev uint64, read ReadFunc) error) error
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
	if !l.Equal(w.seen) {
		w.seen, w.since = l, now
		return false
	}
	return now.Sub(w.since) >= ttl
}

// MissedEpochs exceeds the number of leaders that an export or a lagging member can have missed. The satellites would
// reject an epoch below theirs even after the operator has confirmed the database.
const MissedEpochs = 1 << 20
