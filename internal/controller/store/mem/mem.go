// Package mem implements an in-memory store for tests and experiments. Its content is lost when the process
// exits.
//
// Invariant: it passes storetest, so code that works with it also works with a real database. It must not be
// offered as a backend for a production cluster.
package mem

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

type recordID struct{ kind, key string }

// Disk holds the data, which outlives a Store. Open it again to simulate a restart.
type Disk struct {
	mu      sync.Mutex
	rev     uint64
	lease   store.Lease
	notice  store.Notice
	records map[recordID]store.Record
	bad     map[recordID]store.BadRecord
	faults  []Fault
}

// Store is an open handle to a Disk.
type Store struct {
	disk   *Disk
	mu     sync.Mutex
	closed bool
}

var _ store.Shared = (*Store)(nil)

// New returns an empty store on a new Disk.
func New() *Store { return NewDisk().Open() }

// NewDisk returns an empty Disk.
func NewDisk() *Disk {
	return &Disk{records: map[recordID]store.Record{}, bad: map[recordID]store.BadRecord{}}
}

// Open returns a store on the disk, which may already be open. As with a shared database, only the lease
// separates two controllers.
func (d *Disk) Open() *Store { return &Store{disk: d} }

// Disk returns the store's Disk.
func (s *Store) Disk() *Disk { return s.disk }

// Load implements store.Store.
func (s *Store) Load(ctx context.Context) (store.Snapshot, error) {
	if err := s.checkOpen(ctx); err != nil {
		return store.Snapshot{}, fmt.Errorf("cannot load the database: %w", err)
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	snap := store.Snapshot{Rev: d.rev, Records: make([]store.Record, 0, len(d.records))}
	for _, r := range d.records {
		r.Data = bytes.Clone(r.Data)
		snap.Records = append(snap.Records, r)
	}
	for _, b := range d.bad {
		snap.Bad = append(snap.Bad, b)
	}
	slices.SortFunc(snap.Records, func(a, b store.Record) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	slices.SortFunc(snap.Bad, func(a, b store.BadRecord) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	return snap, nil
}

// Apply implements store.Store.
func (s *Store) Apply(ctx context.Context, lease store.Lease, base uint64, changes []store.Change) (uint64, error) {
	if err := s.checkOpen(ctx); err != nil {
		return 0, fmt.Errorf("cannot write to the database: %w", err)
	}
	for _, c := range changes {
		if err := store.CheckChange(c); err != nil {
			return 0, fmt.Errorf("cannot write to the database: %w", err)
		}
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.lease.Fence(lease); err != nil {
		return 0, err
	}
	if base != d.rev {
		return 0, fmt.Errorf("%w: it is at revision %d, not %d", store.ErrStale, d.rev, base)
	}
	f := d.nextFault()
	if f.Err != nil && !f.Written {
		return 0, f.Err
	}
	d.write(changes)
	if f.Err != nil {
		return 0, f.Err
	}
	return d.rev, nil
}

func (d *Disk) write(changes []store.Change) {
	d.rev++
	for _, c := range changes {
		recID := recordID{c.Kind, c.Key}
		delete(d.bad, recID)
		if c.Data == nil {
			delete(d.records, recID)
			continue
		}
		d.records[recID] = store.Record{Kind: c.Kind, Key: c.Key, Rev: d.rev, Data: bytes.Clone(c.Data)}
	}
}

// Lead implements store.Store.
func (s *Store) Lead(ctx context.Context, holder string, now time.Time, ttl time.Duration) (store.Lease, error) {
	return s.ChangeLease(ctx, func(l store.Lease) (store.Lease, error) { return l.Next(holder, now, ttl) })
}

// Resign implements store.Store.
func (s *Store) Resign(ctx context.Context, held store.Lease) error {
	_, err := s.ChangeLease(ctx, func(l store.Lease) (store.Lease, error) { return l.AfterResign(held) })
	return err
}

// ChangeLease implements store.Shared.
func (s *Store) ChangeLease(ctx context.Context, change func(store.Lease) (store.Lease, error)) (store.Lease, error) {
	if err := s.checkOpen(ctx); err != nil {
		return store.Lease{}, fmt.Errorf("cannot change the lease: %w", err)
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	next, err := change(d.lease)
	if err != nil {
		return store.Lease{}, err
	}
	d.lease = next
	return next, nil
}

// View implements store.Viewer.
func (s *Store) View(ctx context.Context, fn func(rev uint64, read store.ReadFunc) error) error {
	if err := s.checkOpen(ctx); err != nil {
		return fmt.Errorf("cannot read the database: %w", err)
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	return fn(d.rev, func(ids []store.RecordID) ([]store.Record, error) {
		out := make([]store.Record, len(ids))
		for i, id := range ids {
			r := d.records[recordID{id.Kind, id.Key}]
			out[i] = store.Record{Kind: id.Kind, Key: id.Key, Rev: r.Rev, Data: bytes.Clone(r.Data)}
		}
		return out, nil
	})
}

// Leader implements store.Shared.
func (s *Store) Leader(ctx context.Context) (store.Lease, []byte, error) {
	if err := s.checkOpen(ctx); err != nil {
		return store.Lease{}, nil, fmt.Errorf("cannot read the lease: %w", err)
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lease, bytes.Clone(d.notice.TextFor(d.lease)), nil
}

// PublishNotice implements store.Shared.
func (s *Store) PublishNotice(ctx context.Context, lease store.Lease, notice []byte) error {
	if err := s.checkOpen(ctx); err != nil {
		return fmt.Errorf("cannot publish the leader's notice: %w", err)
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.lease.Fence(lease); err != nil {
		return err
	}
	d.notice = store.Notice{Epoch: lease.Epoch, Text: bytes.Clone(notice)}
	return nil
}

// Advance implements store.Shared.
func (s *Store) Advance(ctx context.Context, lease store.Lease, rev, epoch uint64) (store.Lease, uint64, error) {
	if err := s.checkOpen(ctx); err != nil {
		return store.Lease{}, 0, fmt.Errorf("cannot advance the database: %w", err)
	}
	d := s.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.lease.Fence(lease); err != nil {
		return store.Lease{}, 0, err
	}
	d.rev = max(d.rev, rev) + 1
	d.lease.Epoch = max(d.lease.Epoch, epoch) + 1
	return d.lease, d.rev, nil
}

// Close implements store.Store.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return nil
}

func (s *Store) checkOpen(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errors.New("the database is closed")
	}
	return ctx.Err()
}
