package storetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Sweep runs a workload once for every combination of store request and fault mode, and compares the
// resulting content with a model: a confirmed write is stored, a rejected write is never stored, and a write
// with an unknown outcome is stored either completely or not at all.
type Sweep struct {
	// Open returns a store whose requests go through f, and a direct connection to the same database.
	// The database may have content, but its lease must be free.
	Open func(t *testing.T, f *Faults) (faulty, direct store.Shared)
	// Batches are written in order. They should exercise all write paths of the backend.
	Batches [][]store.Change
	// RunBackgroundWork runs the store's background work to completion. It may be nil.
	RunBackgroundWork func(st store.Shared)
	// Wrap runs one workload, for example in simulated time. It may be nil.
	Wrap func(*testing.T, func(*testing.T))
	// HeldRequestBlocksRetry is set if a held request blocks its own retry, as in an SQL transaction.
	HeldRequestBlocksRetry bool
}

// Run runs the sweep.
func (s Sweep) Run(t *testing.T) {
	if s.Wrap == nil {
		s.Wrap = func(t *testing.T, run func(*testing.T)) { run(t) }
	}
	for _, mode := range []Mode{NotApplied, ResponseLost, BeforeRetry, Late} {
		for _, stall := range []bool{false, true} {
			blocksRetry := mode == Late && !stall && s.HeldRequestBlocksRetry
			if blocksRetry || (mode == BeforeRetry && stall) {
				continue
			}
			t.Run(fmt.Sprintf("%s, stall %v", mode, stall), func(t *testing.T) { s.failEachRequest(t, mode, stall) })
		}
	}
}

func (s Sweep) failEachRequest(t *testing.T, mode Mode, stall bool) {
	for n, hit := 1, true; hit && !t.Failed(); n++ {
		f := &Faults{mode: mode, stall: stall, abort: func() {}}
		t.Run(fmt.Sprint(n), func(t *testing.T) { s.Wrap(t, func(t *testing.T) { s.workload(t, f, n) }) })
		f.withLock(func() { hit = f.hit })
		if !hit && n <= len(s.Batches) {
			t.Errorf("only %d requests went through the fault injector", n-1)
		}
	}
}

// sweepRun is the state of one workload.
type sweepRun struct {
	Sweep
	t          *testing.T
	faults     *Faults
	st, direct store.Shared
	lease      store.Lease
	rev        uint64
	model      map[string]string
}

func (s Sweep) workload(t *testing.T, f *Faults, request int) {
	r := &sweepRun{Sweep: s, t: t, faults: f}
	r.st, r.direct = s.Open(t, f)
	r.rev, r.model = r.content(r.direct)
	f.withLock(func() { f.countdown = request })
	r.repeat("lead", func(ctx context.Context) (err error) {
		r.lease, err = r.st.Lead(ctx, "a", start, time.Hour)
		return err
	})
	r.repeat("announce", func(ctx context.Context) error { return r.st.PublishNotice(ctx, r.lease, []byte("a")) })
	for _, batch := range s.Batches {
		r.apply(batch)
	}
	r.advance()
	r.repeat("resign", func(ctx context.Context) error { return r.st.Resign(ctx, r.lease) })
	f.resume()
	r.verify()
}

// step runs one operation and its background work. Only a stall may make it fail.
func (r *sweepRun) step(name string, op func(context.Context) error) error {
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	r.faults.withLock(func() {
		r.faults.abort = cancel
		if r.faults.stalled {
			cancel() // the fault hit a request that the driver sent between two operations
		}
	})
	err := op(ctx)
	if err != nil && ctx.Err() == nil {
		r.t.Fatalf("%s failed although the server is responsive: %v", name, err)
	}
	if r.RunBackgroundWork != nil {
		r.RunBackgroundWork(r.st)
	}
	r.faults.resume()
	return err
}

// repeat runs an idempotent operation until it is confirmed.
func (r *sweepRun) repeat(name string, op func(context.Context) error) {
	if r.step(name, op) == nil {
		return
	}
	if err := r.step(name, op); err != nil {
		r.t.Fatalf("%s after the stall: %v", name, err)
	}
}

func (r *sweepRun) apply(batch []store.Change) {
	err := r.step("apply", func(ctx context.Context) error {
		_, err := r.st.Apply(ctx, r.lease, r.rev, batch)
		return err
	})
	stored := err == nil
	if errors.Is(err, store.ErrUnknownOutcome) {
		rev, _ := r.content(r.st)
		stored = rev > r.rev
	}
	if stored {
		r.rev++
		for _, c := range batch {
			delete(r.model, c.Key)
			if c.Data != nil {
				r.model[c.Key] = string(c.Data)
			}
		}
	}
	if err != nil {
		r.verify()
	}
}

func (r *sweepRun) advance() {
	var next store.Lease
	var rev uint64
	err := r.step("advance", func(ctx context.Context) (err error) {
		next, rev, err = r.st.Advance(ctx, r.lease, r.rev+10, r.lease.Epoch)
		return err
	})
	switch {
	case err == nil:
		r.lease, r.rev = next, rev
	case errors.Is(err, store.ErrUnknownOutcome):
		r.rev, _ = r.content(r.direct)
		if r.lease, _, err = r.direct.Leader(r.t.Context()); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r *sweepRun) content(st store.Store) (uint64, map[string]string) {
	snap := mustLoad(r.t, st)
	if len(snap.Bad) > 0 {
		r.t.Fatalf("unreadable records: %v", snap.Bad)
	}
	records := map[string]string{}
	for _, rec := range snap.Records {
		records[rec.Key] = string(rec.Data)
	}
	return snap.Rev, records
}

func (r *sweepRun) verify() {
	if rev, got := r.content(r.direct); rev != r.rev || !maps.Equal(got, r.model) {
		r.t.Fatalf("%d records at revision %d differ from the model's %d at %d", len(got), rev, len(r.model), r.rev)
	}
}
