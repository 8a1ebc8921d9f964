package store

import (
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"
)

// CheckChange returns an error for a change that no backend can store. The kind and key must be non-empty
// UTF-8 text, and the data must be JSON. A backend checks every change of a batch before it writes any of
// them.
func CheckChange(c Change) error {
	switch {
	case c.Kind == "" || !utf8.ValidString(c.Kind):
		return fmt.Errorf("invalid record kind %q", c.Kind)
	case c.Key == "" || !utf8.ValidString(c.Key):
		return fmt.Errorf("invalid key %q for a %s record", c.Key, c.Kind)
	case c.Data != nil && !json.Valid(c.Data):
		return fmt.Errorf("data of %s record %q is not valid JSON", c.Kind, c.Key)
	}
	return nil
}

// FinalError returns the final error of a retried write. If any attempt was unconfirmed, it adds
// ErrUnknownOutcome, because a later rejection or cancellation says nothing about the earlier attempt.
func FinalError(err error, unconfirmed bool) error {
	if err == nil || !unconfirmed {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
}

// Next returns the lease that results when holder requests it at the time now. If holder still has the lease,
// it is renewed in the same epoch, however late, because no other controller can have written. A free or
// expired lease starts a new epoch. Otherwise Next returns ErrLeaseHeld.
func (l Lease) Next(holder string, now time.Time, ttl time.Duration) (Lease, error) {
	if holder == "" || !utf8.ValidString(holder) {
		return Lease{}, fmt.Errorf("invalid lease holder %q", holder)
	}
	next := Lease{Epoch: l.Epoch, Holder: holder, Until: now.Add(ttl)}
	if l.Holder == holder {
		return next, nil
	}
	if l.Holder != "" && now.Before(l.Until) {
		return Lease{}, fmt.Errorf("%w: %s holds it until %s",
			ErrLeaseHeld, l.Holder, l.Until.UTC().Format(time.RFC3339))
	}
	next.Epoch++
	return next, nil
}

// Equal reports whether l and o are the same lease with the same renewal.
func (l Lease) Equal(o Lease) bool {
	return l.Epoch == o.Epoch && l.Holder == o.Holder && l.Until.Equal(o.Until)
}

// Fence returns ErrDeposed unless the writer's lease matches l, the lease stored in the database.
func (l Lease) Fence(writer Lease) error {
	if writer.Holder != "" && writer.Holder == l.Holder && writer.Epoch == l.Epoch {
		return nil
	}
	if l.Holder == "" {
		return fmt.Errorf("%w: the lease of epoch %d is no longer held", ErrDeposed, writer.Epoch)
	}
	return fmt.Errorf("%w: %s holds it in epoch %d", ErrDeposed, l.Holder, l.Epoch)
}

// AfterResign returns the lease that results when the holder of held releases it. Releasing a lease twice is
// allowed; releasing another holder's lease returns ErrDeposed.
func (l Lease) AfterResign(held Lease) (Lease, error) {
	free := Lease{Epoch: l.Epoch}
	if l == free && held.Epoch == l.Epoch && held.Holder != "" {
		return free, nil
	}
	if err := l.Fence(held); err != nil {
		return Lease{}, err
	}
	return free, nil
}
