// Package engine is the controller's one way to change the cluster's state. Do
// runs a pure function on a private copy, settles the rules, stores the result
// as one durable batch and only then makes it visible; readers take World without
// a lock.
//
// Invariant: what a reader can see is stored, and a change that could not be
// stored has left no trace. The engine knows no REST and no satellites.
package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Config is what an engine is made of.
type Config struct {
	Store  store.Store
	Holder string
	Rules  []Rule
	Log    *slog.Logger
	// Now, NewUUID and Secret are the sources of what a pure function cannot make.
	Now     func() time.Time
	NewUUID func() string
	Secret  func() string
	// Random makes random bytes for keys.
	Random func(n int) []byte
	// LeaseTTL is how long the lease on the database lasts unless renewed.
	LeaseTTL time.Duration
	// Stored is told of every change once it is stored, in order; it must not wait. Nil is nobody.
	Stored func(rev uint64, changes []store.Change)
}

// Outcome is what a committed change led to.
type Outcome struct {
	// Base is the world before the change, World the one after it.
	Base    *model.World
	World   *model.World
	Touched model.Touched
	// Notes are what rules did besides, for the caller's answer.
	Notes []v1.ApiCallRc
}

// Listener is told of every new world, in order, by the writer itself; it must
// only take note and return at once.
type Listener func(old, now *model.World, touched model.Touched)

// Engine owns the state.
type Engine struct {
	cfg       Config
	world     atomic.Pointer[model.World]
	requests  chan *request
	listeners []Listener
	news      atomic.Pointer[chan struct{}]
	lease     atomic.Pointer[store.Lease]
	journal   journal
	bad       atomic.Pointer[[]store.Bad]
	deposed   atomic.Bool
	// ended is closed when nobody takes changes any more.
	ended chan struct{}
	// lostLease is closed once another controller has taken over.
	lostLease chan struct{}
	// loaded is the epoch in which the state was loaded. In a later epoch it may be stale.
	loaded atomic.Uint64
	// unresolved is set while a write with an unknown outcome has not been read back.
	unresolved atomic.Bool
	// unwritten is why the lease could not be renewed last; nil if it was.
	unwritten atomic.Pointer[error]
}

type request struct {
	ctx   context.Context
	actor string
	fn    func(*model.Tx) error
	done  chan result
}

type result struct {
	out Outcome
	err error
}

// Open takes the lease, loads the state and answers an engine that is ready to
// read; Run must run for changes to be taken.
func Open(ctx context.Context, cfg Config) (*Engine, error) {
	e := &Engine{cfg: cfg, requests: make(chan *request, 256), lostLease: make(chan struct{}), ended: make(chan struct{})}
	ch := make(chan struct{})
	e.news.Store(&ch)
	lease, err := cfg.Store.Lead(ctx, cfg.Holder, cfg.Now(), cfg.LeaseTTL)
	if err != nil {
		return nil, fmt.Errorf("take the lease on the database: %w", err)
	}
	e.lease.Store(&lease)
	w, err := e.load(ctx)
	if err != nil {
		return nil, err
	}
	e.world.Store(w)
	e.loaded.Store(lease.Epoch)
	return e, nil
}

// load reads the state; nobody else sees it yet.
func (e *Engine) load(ctx context.Context) (*model.World, error) {
	snap, err := e.cfg.Store.Load(ctx)
	if err != nil {
		return nil, fmt.Errorf("load the state: %w", err)
	}
	loaded := model.Load(snap.Rev, func(yield func(kind, key string, data []byte) bool) {
		for i, r := range snap.Records {
			snap.Records[i].Data = nil // the text of a large state is as large as the state itself
			switch r.Kind {
			case kindJournal:
				e.journal.load(r.Key, r.Data)
				continue
			case store.KindHeldBack:
				snap.Bad = append(snap.Bad, store.Bad{Why: heldBack(r.Data), Lost: true})
				continue
			}
			if !yield(r.Kind, r.Key, r.Data) {
				return
			}
		}
	})
	bad := snap.Bad
	for _, b := range loaded.Bad {
		bad = append(bad, store.Bad{Kind: b.Kind, Key: b.Key, Why: b.Why})
	}
	e.bad.Store(&bad)
	for _, b := range bad {
		if b.Kind == "" {
			// What concerns the database as a whole says itself what came of it.
			e.cfg.Log.Error("the database was not whole", "why", b.Why)
			continue
		}
		e.cfg.Log.Error("stored object cannot be read; it is kept aside and everything else is served",
			"kind", b.Kind, "key", b.Key, "why", b.Why)
	}
	if i := slices.IndexFunc(snap.Bad, func(b store.Bad) bool { return b.Lost }); i >= 0 {
		loaded.World.LoadHeldBack(snap.Bad[i].Why)
	}
	if old := e.world.Load(); old != nil {
		loaded.World.AdoptStatus(old)
	}
	return loaded.World, nil
}

// heldBack reads why nodes get no orders.
func heldBack(data []byte) string {
	var why string
	if json.Unmarshal(data, &why) != nil {
		return "orders to the nodes are held back"
	}
	return why
}

// reload takes over what is stored where that may be another state than the one in
// memory. Anything may have changed then, and everybody is told so.
// If that fails, the engine stays outdated and keepLease asks again. notStored reports that the
// unresolved write has not been applied and never will be.
func (e *Engine) reload(ctx context.Context) (notStored bool) {
	lease := e.Lease()
	notStored, err := e.fenceUnresolved(ctx, lease)
	if err != nil {
		e.cfg.Log.Error("cannot determine the outcome of a write yet", "err", err)
		return false
	}
	w, err := e.load(ctx)
	if err != nil {
		e.cfg.Log.Error("load the state again", "err", err)
		return notStored
	}
	old := e.world.Swap(w)
	e.loaded.Store(lease.Epoch)
	e.unresolved.Store(false)
	e.notify(old, w, model.Touched{All: true})
	return notStored
}

// fenceUnresolved ensures that a write with an unknown outcome cannot be applied after it was read
// back: an empty batch takes its revision, unless the write has taken it already.
func (e *Engine) fenceUnresolved(ctx context.Context, lease store.Lease) (notStored bool, err error) {
	if !e.unresolved.Load() || e.loaded.Load() != lease.Epoch {
		return false, nil // a new epoch fences older writes
	}
	rev, err := e.cfg.Store.Apply(ctx, lease, e.World().Rev, nil)
	if errors.Is(err, store.ErrStale) {
		return false, nil
	}
	if err == nil && e.cfg.Stored != nil {
		e.cfg.Stored(rev, nil)
	}
	return err == nil, err
}

// outdated reports whether the database may differ from the state in memory.
func (e *Engine) outdated() bool { return e.unresolved.Load() || e.loaded.Load() != e.Epoch() }

// Resolved returns an error while the outcome of a write has not been read back, so that the state in
// memory may be missing a stored change.
func (e *Engine) Resolved() error {
	if e.outdated() {
		return store.ErrUnknownOutcome
	}
	return nil
}

// Bad lists what could not be read when the state was loaded.
func (e *Engine) Bad() []store.Bad { return *e.bad.Load() }

// World is the present state.
func (e *Engine) World() *model.World { return e.world.Load() }

// Epoch is the number of this controller's reign; satellites refuse older ones.
func (e *Engine) Epoch() uint64 { return e.lease.Load().Epoch }

// Lease is the lease as it was renewed last.
func (e *Engine) Lease() store.Lease { return *e.lease.Load() }

// Holder is the identity under which this controller holds the lease.
func (e *Engine) Holder() string { return e.cfg.Holder }

// Deposed tells whether another controller has taken over.
func (e *Engine) Deposed() bool { return e.deposed.Load() }

// Lost is closed once another controller has taken over.
func (e *Engine) Lost() <-chan struct{} { return e.lostLease }

// Leading is nil while this controller leads for sure and knows all that it did;
// satellites must be told nothing otherwise. A lease that could not be renewed in time may
// be another's.
func (e *Engine) Leading() error {
	if !e.deposed.Load() && e.World().Guard().HeldBack != "" {
		return errLost
	}
	return e.Current()
}

// Current returns nil while no other controller can have changed the database: the lease is valid, and
// the state was loaded under it. Otherwise the state must not be served.
func (e *Engine) Current() error {
	lease := e.lease.Load()
	switch {
	case e.deposed.Load():
		return store.ErrDeposed
	case !e.cfg.Now().Before(lease.Until), e.loaded.Load() != lease.Epoch:
		return ErrRanOut
	}
	return nil
}

var (
	// ErrRanOut is Leading's answer until the lease is taken again.
	ErrRanOut = errors.New("the lease on the database has run out and could not be renewed")
	errLost   = errors.New("the controller's database may have lost definitions, so that nodes get no orders and stay as they are: " +
		"see what would change on them with 'linstor controller compare', and agree to it there; or put a newer copy of the database in place")
)

// Ailing is nil while changes can be stored; else it says why they cannot.
func (e *Engine) Ailing() error {
	if err := e.Current(); err != nil {
		return err
	}
	if err := e.unwritten.Load(); err != nil {
		return *err
	}
	return nil
}

// HoldBack has nodes get no orders until somebody agrees, also after a restart.
func (e *Engine) HoldBack(ctx context.Context, why string) error {
	if e.World().Guard().HeldBack != "" {
		return nil
	}
	e.cfg.Log.Error("the nodes get no orders from now on", "why", why)
	_, err := e.Do(ctx, "controller", func(tx *model.Tx) error {
		tx.HoldBack(store.KindHeldBack, store.KeyHeldBack, why)
		return nil
	})
	return err
}

// Agree lets nodes get orders again that were held back, by the definitions as they are.
func (e *Engine) Agree(ctx context.Context, actor string) error {
	if s, ok := e.cfg.Store.(interface{ Acknowledge(context.Context) error }); ok {
		if err := s.Acknowledge(ctx); err != nil {
			return fmt.Errorf("note that the definitions are agreed to: %w", err)
		}
	}
	_, err := e.Do(ctx, actor, func(tx *model.Tx) error {
		tx.GoOn(store.KindHeldBack, store.KeyHeldBack)
		return nil
	})
	return err
}

// Listen adds a listener; only before Run.
func (e *Engine) Listen(l Listener) { e.listeners = append(e.listeners, l) }

// Do runs a change and answers once it is stored. An error means that nothing has
// changed, unless MayBeStored reports otherwise.
func (e *Engine) Do(ctx context.Context, actor string, fn func(*model.Tx) error) (Outcome, error) {
	r := &request{ctx: ctx, actor: actor, fn: fn, done: make(chan result, 1)}
	select {
	case e.requests <- r:
	case <-ctx.Done():
		return Outcome{}, ctx.Err()
	case <-e.ended:
		return Outcome{}, deposedFault()
	}
	select {
	case res := <-r.done:
		return res.out, res.err
	case <-e.ended:
		select {
		case res := <-r.done:
			return res.out, res.err
		default:
			return Outcome{}, deposedFault() // it was never looked at
		}
	case <-ctx.Done():
		// The change may still be made; the caller has gone.
		return Outcome{}, store.Outcome(ctx.Err(), true)
	}
}

// MayBeStored reports whether a change may have been stored although Do has returned err. The caller
// must then not undo the steps that led up to it.
func MayBeStored(err error) bool { return errors.Is(err, store.ErrUnknownOutcome) }

// Preview runs a change on a copy and throws the copy away. The Tx can be read.
func (e *Engine) Preview(actor string, fn func(*model.Tx) error) (*model.Tx, error) {
	tx := e.beginOn(e.World(), actor)
	if err := fn(tx); err != nil {
		return tx, err
	}
	return tx, Settle(tx, e.cfg.Rules)
}

func (e *Engine) beginOn(w *model.World, actor string) *model.Tx {
	return w.Begin(model.Env{Now: e.cfg.Now(), NewUUID: e.cfg.NewUUID, Secret: e.cfg.Secret, Random: e.cfg.Random, Actor: actor})
}

// Await waits until the condition holds for some world, or the context ends.
func (e *Engine) Await(ctx context.Context, cond func(*model.World) bool) error {
	for {
		news := *e.news.Load()
		if cond(e.World()) {
			return nil
		}
		select {
		case <-news:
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
	close(*e.news.Swap(&next))
	for _, l := range e.listeners {
		l(old, w, touched)
	}
}

// Run takes changes until the context ends, and keeps the lease.
func (e *Engine) Run(ctx context.Context) error {
	defer close(e.ended)
	lapsed := make(chan struct{}, 1)
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		e.keepLease(ctx, lapsed)
	}()
	for {
		select {
		case <-ctx.Done():
			// A renewal that is under way would take the lease again.
			<-kept
			return e.resign()
		case <-lapsed:
			e.retake(ctx)
		case r := <-e.requests:
			e.serve(e.gather(r))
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
		return fmt.Errorf("give the lease back: %w", err)
	}
	return nil
}
