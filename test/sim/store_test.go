package sim_test

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

var (
	errKilled      = errors.New("the controller was killed")
	errUnavailable = errors.New("the database is unavailable")
)

// faultyStore is one controller's connection to the database. It can be slow, hang or fail, and is closed
// permanently when the controller is killed.
type faultyStore struct {
	store.Store
	delay func() time.Duration

	mu          sync.Mutex
	unavailable bool
	killed      bool
	done        chan struct{}
}

func newFaultyStore(s store.Store, delay func() time.Duration) *faultyStore {
	return &faultyStore{Store: s, delay: delay, done: make(chan struct{})}
}

// kill fails all current and future calls, as if the process had exited.
func (g *faultyStore) kill() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.killed {
		g.killed = true
		close(g.done)
	}
}

// setUnavailable makes the database unavailable, or available again.
func (g *faultyStore) setUnavailable(unavailable bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.unavailable = unavailable
}

func (g *faultyStore) check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.killed:
		return errKilled
	case g.unavailable:
		return errUnavailable
	}
	return nil
}

func (g *faultyStore) pause() {
	perturbSchedule()
	if d := g.delay(); d > 0 {
		select {
		case <-time.After(d):
		case <-g.done:
		}
	}
}

func (g *faultyStore) Apply(ctx context.Context, l store.Lease, base uint64, changes []store.Change) (uint64, error) {
	g.pause()
	if err := g.check(); err != nil {
		return 0, err
	}
	rev, err := g.Store.Apply(ctx, l, base, changes)
	g.pause()
	// A killed controller never learns the outcome of its write.
	if checkErr := g.check(); errors.Is(checkErr, errKilled) {
		return 0, errors.Join(checkErr, store.ErrUnknownOutcome)
	}
	return rev, err
}

func (g *faultyStore) Load(ctx context.Context) (store.Snapshot, error) {
	if err := g.check(); err != nil {
		return store.Snapshot{}, err
	}
	return g.Store.Load(ctx)
}

func (g *faultyStore) Lead(ctx context.Context, holder string, now time.Time, ttl time.Duration) (store.Lease, error) {
	g.pause()
	if err := g.check(); err != nil {
		return store.Lease{}, err
	}
	return g.Store.Lead(ctx, holder, now, ttl)
}

func (g *faultyStore) Resign(ctx context.Context, l store.Lease) error {
	if err := g.check(); err != nil {
		return err
	}
	return g.Store.Resign(ctx, l)
}
