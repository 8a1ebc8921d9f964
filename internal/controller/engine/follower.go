package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Follower keeps the stored state in the memory of a standby, so that the time of a failover does not depend on
// the size of the cluster. It reads only the records that the journal lists as changed, and loads everything
// again if the journal does not account for every revision. It is safe for concurrent use.
type Follower struct {
	db store.Shared
	// viewer is nil if the store cannot be followed.
	viewer store.Viewer
	warm   atomic.Bool

	mu sync.Mutex
	// state is nil before the first load, and after an engine has taken it.
	state    *storedState
	finished bool
}

// NewFollower returns a follower that has not loaded anything yet.
func NewFollower(db store.Shared) *Follower {
	viewer, _ := db.(store.Viewer)
	return &Follower{db: db, viewer: viewer}
}

// Loading reports whether Update has yet to load the state. It is false if the store cannot be followed.
func (f *Follower) Loading() bool { return f.viewer != nil && !f.warm.Load() }

// Update brings the state up to the store's current revision, and reports whether it had to load everything.
// It does nothing if the store cannot be followed, or after TakeOver.
func (f *Follower) Update(ctx context.Context) (loaded bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.viewer == nil || f.finished {
		return false, nil
	}
	return f.update(ctx)
}

// finish returns the current state and gives up its ownership.
func (f *Follower) finish(ctx context.Context) (*storedState, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	loaded, err := f.update(ctx)
	if err != nil && !loaded {
		f.state, err = loadState(ctx, f.db) // a slow takeover is better than none
	}
	s := f.state
	f.state, f.finished = nil, true
	return s, err
}

func (f *Follower) update(ctx context.Context) (loaded bool, err error) {
	if f.state != nil {
		err := f.state.catchUp(ctx, f.viewer)
		if !errors.Is(err, errCannotReplay) && !errors.Is(err, store.ErrBadRecord) {
			return false, err
		}
	}
	f.warm.Store(false)
	f.state = nil // free it before the next one is built
	f.state, err = loadState(ctx, f.db)
	f.warm.Store(err == nil)
	return true, err
}

// errCannotReplay means that the state must be loaded again.
var errCannotReplay = errors.New("the changes cannot be replayed")

// catchUp applies the changes since the state's revision. After an error other than errCannotReplay, the state
// is unchanged.
func (s *storedState) catchUp(ctx context.Context, db store.Viewer) error {
	var entries []v1.JournalEntry
	var records []store.Record
	err := db.View(ctx, func(rev uint64, read store.ReadFunc) (err error) {
		if entries, err = s.readJournal(rev, read); err != nil {
			return err
		}
		ids, complete := changedRecords(entries)
		if !complete || slices.ContainsFunc(ids, s.affectsBadRecords) {
			return errCannotReplay
		}
		records, err = read(ids)
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot follow the database: %w", err)
	}
	changes := make([]model.Change, len(records))
	for i, r := range records {
		changes[i] = model.Change{Kind: r.Kind, Key: r.Key, Data: r.Data}
	}
	if err := s.world.Replay(s.world.Rev+uint64(len(entries)), changes); err != nil {
		return fmt.Errorf("%w: %w", errCannotReplay, err)
	}
	for _, e := range entries {
		s.journal[journalKey(uint64(e.Revision))] = abridged(e)
	}
	return nil
}

// readJournal returns the journal entries after the state's revision, up to rev.
func (s *storedState) readJournal(rev uint64, read store.ReadFunc) ([]v1.JournalEntry, error) {
	base := s.world.Rev
	if rev < base || rev-base >= journalLength {
		return nil, errCannotReplay
	}
	var ids []store.RecordID
	for r := base; r <= rev; r++ {
		ids = append(ids, store.RecordID{Kind: kindJournal, Key: journalKey(r)})
	}
	records, err := read(ids)
	if err != nil {
		return nil, err
	}
	// If the entry of the state's own revision differs, the database was restored and has another history.
	if !decodeJournalEntry(records[0].Data).Time.Equal(s.journal[journalKey(base)].Time) {
		return nil, errCannotReplay
	}
	var entries []v1.JournalEntry
	for i, r := range records[1:] {
		e, want := decodeJournalEntry(r.Data), base+1+uint64(i)
		// An import writes old entries in a new revision.
		if r.Rev != want || uint64(e.Revision) != want {
			return nil, errCannotReplay
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// affectsBadRecords reports whether a change to a record may change the list of unreadable records, which also
// holds the reason for safe mode.
func (s *storedState) affectsBadRecords(id store.RecordID) bool {
	return id.Kind == store.KindSafeMode ||
		slices.ContainsFunc(s.bad, func(b store.BadRecord) bool { return b.Kind == id.Kind && b.Key == id.Key })
}
