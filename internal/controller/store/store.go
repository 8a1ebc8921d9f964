// Package store defines the interface through which the controller persists its state. A backend stores
// opaque records; all queries and indexes are in model.World.
//
// Invariant: Apply is atomic and durable. If it returns nil, all changes are on stable storage. If it returns
// an error, none of them is, with one exception: after ErrUnknownOutcome the write may have been applied, or
// may still be applied later. The caller must then read the state back, and must never undo or delete
// anything. Package storetest defines the required behavior.
package store

import (
	"context"
	"errors"
	"time"
)

// Record is a stored object. Data is JSON.
type Record struct {
	Kind string
	Key  string
	// Rev is the revision that last wrote the record.
	Rev  uint64
	Data []byte
}

// Change writes a record, or deletes it if Data is nil.
type Change struct {
	Kind string
	Key  string
	Data []byte
}

// BadRecord describes a record that could not be read. The record is quarantined unchanged and reported, and
// all other records are served.
type BadRecord struct {
	Kind   string
	Key    string
	Reason string
	// DataLost means that part of the desired state is missing as a result. Instructions derived from the
	// remaining records may be wrong, so an operator must confirm the database first.
	DataLost bool
}

// Snapshot is the entire content of a store.
type Snapshot struct {
	Rev     uint64
	Records []Record
	Bad     []BadRecord
}

// Lease gives its holder the exclusive right to write, until it expires or is lost.
type Lease struct {
	// Epoch increases with each new holder. Satellites reject instructions from a lower epoch.
	Epoch  uint64
	Holder string
	// Until is when the lease expires unless it is renewed.
	Until time.Time
}

// Errors returned by backends. Match them with errors.Is.
var (
	// ErrStale means that the store is not at the base revision.
	ErrStale = errors.New("the database was modified concurrently")
	// ErrDeposed means that the caller no longer holds the lease.
	ErrDeposed = errors.New("another controller has taken over this database")
	// ErrLeaseHeld means that another controller holds a lease that has not expired.
	ErrLeaseHeld = errors.New("the database is in use by another controller")
	// ErrBadRecord means that a ReadFunc cannot read a record. Load reports the details.
	ErrBadRecord = errors.New("a record is damaged")
	// ErrFull means that there is no space left for the database.
	ErrFull = errors.New("no space left for the database")
	// ErrUnknownOutcome means that a write may or may not have been applied.
	ErrUnknownOutcome = errors.New("the outcome of the write is unknown")
)

// Store is a database backend.
type Store interface {
	// Load reads all records. Unreadable records are listed in Snapshot.Bad.
	Load(ctx context.Context) (Snapshot, error)
	// Apply writes a batch as revision base+1 and returns the new revision. The write is fenced by base and
	// by the lease's epoch.
	Apply(ctx context.Context, lease Lease, base uint64, changes []Change) (uint64, error)
	// Lead acquires or renews the lease for holder at the time now. It returns ErrLeaseHeld if another holder's
	// lease has not expired.
	Lead(ctx context.Context, holder string, now time.Time, ttl time.Duration) (Lease, error)
	// Resign releases the lease, so that the next controller does not have to wait for it to expire.
	Resign(ctx context.Context, lease Lease) error
	Close() error
}
