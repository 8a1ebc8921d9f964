// Package engine is the only way for the controller to change the cluster state. [Engine.Do] runs a pure
// function on a private copy of the state, applies the rules, stores the result as one durable batch, and
// only then publishes it. Readers use [Engine.World] without a lock.
//
// Invariant: everything that a reader can see is stored, and a change that could not be stored has no effect.
// The engine knows nothing about the REST API or satellites.
package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Config holds the dependencies of an Engine.
type Config struct {
	Store  store.Store
	Holder string
	Rules  []Rule
	// Gate, if not nil, examines every change after the rules, and may revert parts of it.
	Gate func(*model.Tx)
	Log  *slog.Logger
	// Now, NewUUID and Secret supply the time and random values to transactions, which are pure.
	Now       func() time.Time
	NewUUID   func() string
	NewSecret func() string
	// Random returns n random bytes for keys.
	Random func(n int) []byte
	// LeaseTTL is how long the lease on the database is valid without a renewal.
	LeaseTTL time.Duration
	// OnStored, if not nil, is called for every change after it was stored, in order. It must not block.
	OnStored func(rev uint64, changes []store.Change)
}

// Outcome is the result of a committed change.
type Outcome struct {
	// Base is the World before the change, and World the one after it.
	Base    *model.World
	World   *model.World
	Touched model.Touched
	// Notes describe the additional changes that the rules made, for the API response.
	Notes []v1.ApiCallRc
}

// Listener is called for every new World, in order, on the engine's writer goroutine. It must not block.
type Listener func(old, now *model.World, touched model.Touched)

// Engine owns the cluster state and serializes all changes to it.
type Engine struct {
	cfg Config
	// shared is the store if standbys may follow it and compete for its lease, and nil otherwise.
	shared    store.Shared
	world     atomic.Pointer[model.World]
	requests  chan *request
	listeners []Listener
	changed   atomic.Pointer[chan struct{}]
	lease     atomic.Pointer[store.Lease]
	journal   journal
	bad       atomic.Pointer[[]store.BadRecord]
	deposed   atomic.Bool
	// stopped is closed when Run returns.
	stopped chan struct{}
	// lostLease is closed when another controller has taken over.
	lostLease chan struct{}
	// loadedEpoch is the epoch in which the state was loaded. In a later epoch, the state may be stale.
	loadedEpoch atomic.Uint64
	// unresolved is set while a write with an unknown outcome has not been read back.
	unresolved atomic.Bool
	// renewErr is the error of the last lease renewal, or nil if it succeeded.
	renewErr atomic.Pointer[error]
}

type request struct {
	ctx   context.Context
	actor string
	fn    func(*model.Tx) error
	done  chan result
	// running holds a token while fn runs.
	running chan struct{}
}

// awaitIdle waits until fn is not running.
func (r *request) awaitIdle() {
	r.running <- struct{}{}
	<-r.running
}

type result struct {
	out Outcome
	err error
}

// Open acquires the lease and loads the state. The engine can be read immediately, but accepts changes only
// while Run is running.
func Open(ctx context.Context, cfg Config) (*Engine, error) {
	lease, err := cfg.Store.Lead(ctx, cfg.Holder, cfg.Now(), cfg.LeaseTTL)
	if err != nil {
		return nil, fmt.Errorf("cannot acquire the database lease: %w", err)
	}
	e := newEngine(cfg, lease)
	return e.start(ctx, e.load)
}

// TakeOver is like Open for one of several controllers, which has acquired the lease with store.Claim. It
// continues from the follower's state, so that only the latest changes are read. The engine never acquires a
// lease that another controller has held since. The follower's store replaces cfg.Store.
func TakeOver(ctx context.Context, cfg Config, lease store.Lease, f *Follower) (*Engine, error) {
	cfg.Store, cfg.Holder = f.db, lease.Holder
	e := newEngine(cfg, lease)
	e.shared = f.db
	return e.start(ctx, f.finish)
}

func newEngine(cfg Config, lease store.Lease) *Engine {
	e := &Engine{
		cfg:       cfg,
		requests:  make(chan *request, 256),
		lostLease: make(chan struct{}),
		stopped:   make(chan struct{}),
	}
	e.changed.Store(new(make(chan struct{})))
	e.lease.Store(&lease)
	return e
}

// start reads the initial state. It renews the lease meanwhile, because a large state takes longer to load
// than the lease lasts.
func (e *Engine) start(ctx context.Context, read func(context.Context) (*storedState, error)) (*Engine, error) {
	epoch := e.Epoch()
	stopRenewing := e.startRenewing(ctx, nil)
	s, err := read(ctx)
	stopRenewing()
	if err != nil {
		return nil, errors.Join(err, e.resign())
	}
	if e.deposed.Load() {
		return nil, fmt.Errorf("the lease was lost while the state was loaded: %w", store.ErrLeaseHeld)
	}
	e.world.Store(e.accept(s))
	e.loadedEpoch.Store(epoch)
	return e, nil
}

func (e *Engine) load(ctx context.Context) (*storedState, error) { return loadState(ctx, e.cfg.Store) }

// accept makes a stored state the engine's own, and returns its World without publishing it.
func (e *Engine) accept(s *storedState) *model.World {
	e.journal.replace(s.journal)
	e.bad.Store(&s.bad)
	for _, b := range s.bad {
		if b.Kind == "" {
			// A report without a kind concerns the entire database.
			e.cfg.Log.Error("the database is damaged or incomplete", "reason", b.Reason)
			continue
		}
		e.cfg.Log.Error("cannot read a stored record; it is quarantined and all other records are served",
			"kind", b.Kind, "key", b.Key, "reason", b.Reason)
	}
	if old := e.world.Load(); old != nil {
		s.world.CopyStatusFrom(old)
	}
	return s.world
}

// reload replaces the state in memory by the stored state when the two may differ, and notifies the listeners
// that anything may have changed. If it fails, the engine stays outdated and renewLease triggers another
// attempt. notStored reports that the write with an unknown outcome was not applied and never will be.
func (e *Engine) reload(ctx context.Context) (notStored bool) {
	lease := e.Lease()
	notStored, err := e.fenceUnresolved(ctx, lease)
	if err != nil {
		e.cfg.Log.Error("cannot determine the outcome of a write yet", "err", err)
		return false
	}
	s, err := e.load(ctx)
	if err != nil {
		e.cfg.Log.Error("failed to reload the cluster state", "err", err)
		return notStored
	}
	w := e.accept(s)
	old := e.world.Swap(w)
	e.loadedEpoch.Store(lease.Epoch)
	e.unresolved.Store(false)
	e.notify(old, w, model.Touched{All: true})
	return notStored
}

// fenceUnresolved ensures that a write with an unknown outcome cannot be applied after the state has been
// reloaded. It stores an empty batch at the revision that the write would use. If that succeeds, the write
// can no longer be applied. If the revision is taken, the write has already been applied.
func (e *Engine) fenceUnresolved(ctx context.Context, lease store.Lease) (notStored bool, err error) {
	if !e.unresolved.Load() || e.loadedEpoch.Load() != lease.Epoch {
		return false, nil // a new epoch fences older writes
	}
	base := e.World().Rev
	changes, err := e.withJournalEntry(nil, e.journalEntry(base+1, nil, nil))
	if err != nil {
		return false, err
	}
	rev, err := e.cfg.Store.Apply(ctx, lease, base, changes)
	if errors.Is(err, store.ErrStale) {
		return false, nil
	}
	if err == nil && e.cfg.OnStored != nil {
		e.cfg.OnStored(rev, changes)
	}
	return err == nil, err
}

// needsReload reports whether the database may differ from the state in memory.
func (e *Engine) needsReload() bool { return e.unresolved.Load() || e.loadedEpoch.Load() != e.Epoch() }

// CheckResolved returns an error while the outcome of a write has not been read back, so that the state in
// memory may be missing a stored change.
func (e *Engine) CheckResolved() error {
	if e.needsReload() {
		return store.ErrUnknownOutcome
	}
	return nil
}

// BadRecords returns the records that could not be read when the state was loaded.
func (e *Engine) BadRecords() []store.BadRecord { return *e.bad.Load() }

// World returns the current state.
func (e *Engine) World() *model.World { return e.world.Load() }

// Epoch returns this controller's leadership epoch. Satellites reject controllers with an older epoch.
func (e *Engine) Epoch() uint64 { return e.lease.Load().Epoch }

// Lease returns the lease as of its last renewal.
func (e *Engine) Lease() store.Lease { return *e.lease.Load() }

// Holder returns the identity under which this controller holds the lease.
func (e *Engine) Holder() string { return e.cfg.Holder }

// Deposed reports whether another controller has taken over.
func (e *Engine) Deposed() bool { return e.deposed.Load() }

// LeaseLost returns a channel that is closed when another controller has taken over.
func (e *Engine) LeaseLost() <-chan struct{} { return e.lostLease }

// CanInstruct returns nil if the controller may send instructions to satellites: it holds a valid lease and
// is not in safe mode. An expired lease may already belong to another controller.
func (e *Engine) CanInstruct() error {
	if !e.deposed.Load() && e.World().ControllerStatus().SafeModeReason != "" {
		return errSafeMode
	}
	return e.CheckCurrent()
}

// CheckCurrent returns nil while no other controller can have changed the database: the lease is valid, and
// the state was loaded under it. If it returns an error, the state must not be served.
func (e *Engine) CheckCurrent() error {
	lease := e.lease.Load()
	switch {
	case e.deposed.Load():
		return store.ErrDeposed
	case !e.cfg.Now().Before(lease.Until), e.loadedEpoch.Load() != lease.Epoch:
		return ErrLeaseExpired
	}
	return nil
}

var (
	// ErrLeaseExpired is returned by CheckCurrent and CanInstruct until the lease is acquired again.
	ErrLeaseExpired = errors.New("the database lease has expired and could not be renewed")
	errSafeMode     = errors.New("the controller is in safe mode because its database may be incomplete, " +
		"so it changes nothing on the nodes: review and confirm the pending changes with 'holdfast controller " +
		"compare', or restore a newer database backup")
)

// CheckWritable returns nil if changes can be stored, and otherwise the reason why they cannot.
func (e *Engine) CheckWritable() error {
	if err := e.CheckCurrent(); err != nil {
		return err
	}
	if err := e.renewErr.Load(); err != nil {
		return *err
	}
	return nil
}

// EnterSafeMode stops all instructions to the nodes until an operator confirms the state. Safe mode persists
// across restarts.
func (e *Engine) EnterSafeMode(ctx context.Context, reason string) error {
	if e.World().ControllerStatus().SafeModeReason != "" {
		return nil
	}
	e.cfg.Log.Error("entering safe mode; nothing is changed on the nodes until an operator confirms", "reason", reason)
	_, err := e.Do(ctx, "controller", func(tx *model.Tx) error {
		tx.EnterSafeMode(store.KindSafeMode, store.KeySafeMode, reason)
		return nil
	})
	return err
}

// LeaveSafeMode accepts the current state as correct and resumes sending instructions to the nodes.
func (e *Engine) LeaveSafeMode(ctx context.Context, actor string) error {
	if s, ok := e.cfg.Store.(interface{ Acknowledge(context.Context) error }); ok {
		if err := s.Acknowledge(ctx); err != nil {
			return fmt.Errorf("cannot store the confirmation: %w", err)
		}
	}
	_, err := e.Do(ctx, actor, func(tx *model.Tx) error {
		tx.LeaveSafeMode(store.KindSafeMode, store.KeySafeMode)
		return nil
	})
	return err
}

// Listen adds a listener. It must be called before Run.
func (e *Engine) Listen(l Listener) { e.listeners = append(e.listeners, l) }

// Do runs fn in a transaction and returns when the change is stored. After an error nothing has changed,
// unless MayBeStored reports otherwise. fn may run more than once, but never after Do has returned, so the caller
// may read the variables that fn writes, even if ctx was canceled.
func (e *Engine) Do(ctx context.Context, actor string, fn func(*model.Tx) error) (Outcome, error) {
	r := &request{ctx: ctx, actor: actor, fn: fn, done: make(chan result, 1), running: make(chan struct{}, 1)}
	select {
	case e.requests <- r:
	case <-ctx.Done():
		return Outcome{}, ctx.Err()
	case <-e.stopped:
		return Outcome{}, deposedError()
	}
	select {
	case res := <-r.done:
		return res.out, res.err
	case <-e.stopped:
		select {
		case res := <-r.done:
			return res.out, res.err
		default:
			return Outcome{}, deposedError() // the request was never evaluated
		}
	case <-ctx.Done():
		// The caller has stopped waiting, but the change may still be stored.
		r.awaitIdle()
		return Outcome{}, store.FinalError(ctx.Err(), true)
	}
}

// DoIfChanges is like Do, but runs fn in a preview first and returns the zero Outcome if there is nothing to
// store. Background work uses it so that it does not delay requests.
func (e *Engine) DoIfChanges(ctx context.Context, actor string, fn func(*model.Tx) error) (Outcome, error) {
	tx := e.beginOn(e.World(), actor)
	if err := e.runRequest(tx, &request{fn: fn}); err != nil || !tx.HasDurableChanges() {
		return Outcome{}, err
	}
	return e.Do(ctx, actor, fn)
}

// MayBeStored reports whether a change may have been stored although Do has returned err. The caller
// must then not undo the steps that led up to it.
func MayBeStored(err error) bool { return errors.Is(err, store.ErrUnknownOutcome) }

// Preview runs fn and the rules like Do, but stores nothing. The caller can read the result from the Tx.
func (e *Engine) Preview(actor string, fn func(*model.Tx) error) (*model.Tx, error) {
	tx := e.beginOn(e.World(), actor)
	if err := fn(tx); err != nil {
		return tx, err
	}
	return tx, Settle(tx, e.cfg.Rules)
}

func (e *Engine) beginOn(w *model.World, actor string) *model.Tx {
	return w.Begin(model.Env{
		Now:       e.cfg.Now(),
		NewUUID:   e.cfg.NewUUID,
		NewSecret: e.cfg.NewSecret,
		Random:    e.cfg.Random,
		Actor:     actor,
	})
}

// Await blocks until cond is true for the current World, or until ctx is canceled.
func (e *Engine) Await(ctx context.Context, cond func(*model.World) bool) error {
	for {
		changed := *e.changed.Load()
		if cond(e.World()) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (e *Engine) publish(w *model.World, touched model.Touched) {
	e.notify(e.world.Swap(w), w, touched)
}

func (e *Engine) notify(old, w *model.World, touched model.Touched) {
	next := make(chan struct{})
	close(*e.changed.Swap(&next))
	for _, l := range e.listeners {
		l(old, w, touched)
	}
}

// Run processes changes and renews the lease until ctx is canceled.
func (e *Engine) Run(ctx context.Context) error {
	defer close(e.stopped)
	outdated := make(chan struct{}, 1)
	stopRenewing := e.startRenewing(ctx, outdated)
	for {
		select {
		case <-ctx.Done():
			stopRenewing()
			return e.resign()
		case <-outdated:
			if e.needsReload() && !e.deposed.Load() {
				e.reload(ctx)
			}
		case r := <-e.requests:
			e.commitBatch(e.collectBatch(r))
		}
	}
}

func (e *Engine) resign() error {
	if e.deposed.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := e.cfg.Store.Resign(ctx, *e.lease.Load()); err != nil {
		return fmt.Errorf("cannot release the database lease: %w", err)
	}
	return nil
}
