package agent

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// scanFunc observes one provider or layer. A layer's result is opaque to the agent.
type scanFunc func(ctx context.Context, pools []provider.Pool) (provider.Observation, any, error)

// freshness is the minimum scan generation that is required from each scanner.
type freshness map[*scanner]uint64

// scanner shares the scans of one provider or layer among all resources. Only one scan runs at a time, and
// its result is returned to every caller for which it is fresh enough.
type scanner struct {
	// provider is nil for the scanner of a layer.
	provider provider.Provider
	scanFunc scanFunc
	report   func(sc *scan)
	// trash is nil for the scanner of a layer.
	trash *trashState
	// sweep is called after every scan to remove devices whose deferred deletion can now complete.
	sweep func(sc *scan)
	// lifecycle cancels running scans when the agent stops.
	lifecycle *lifecycle

	mu      sync.Mutex
	poolSet []provider.Pool
	// generation is incremented whenever the node may have changed. poolsGeneration is the generation at
	// which the pool set last changed.
	generation      uint64
	poolsGeneration uint64
	last            *scan
	inProgress      *scan
	sweepState      sweepState
}

// scan is one running or completed scan.
type scan struct {
	// generation is the scanner's generation when the scan started. The scan reflects all changes up to that
	// generation.
	generation uint64
	done       chan struct{}
	pools      []provider.Pool
	obs        provider.Observation
	layerState any
	err        error
}

func newScanner(fn scanFunc, l *lifecycle) *scanner {
	return &scanner{scanFunc: fn, generation: 1, lifecycle: l}
}

// providerScanFunc returns a scanFunc that scans a provider if it has pools.
func providerScanFunc(p provider.Provider, h hostio.Host) scanFunc {
	return func(ctx context.Context, pools []provider.Pool) (obs provider.Observation, layerState any, err error) {
		if len(pools) > 0 {
			obs, err = p.Scan(ctx, h, pools)
		}
		return obs, nil, err
	}
}

// layerScanFunc returns a scanFunc that scans a layer.
func layerScanFunc(l layer.Layer, h hostio.Host) scanFunc {
	return func(ctx context.Context, _ []provider.Pool) (obs provider.Observation, layerState any, err error) {
		layerState, err = l.Scan(ctx, h)
		return obs, layerState, err
	}
}

// invalidate records that the node may have changed and returns the new generation. Only scans that start
// after this call have that generation.
func (s *scanner) invalidate() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.generation++
	return s.generation
}

func (s *scanner) setPools(pools []provider.Pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.poolSet = pools
	s.generation++
	s.poolsGeneration = s.generation
}

func (s *scanner) pools() []provider.Pool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.poolSet
}

// latest returns the last completed scan, which is empty before the first.
func (s *scanner) latest() *scan {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.last, &scan{})
}

// needsScan reports whether the pools have changed since the last scan.
func (s *scanner) needsScan() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last != nil && s.last.generation < s.poolsGeneration
}

// observe returns a scan whose generation is at least atLeast.
func (s *scanner) observe(ctx context.Context, atLeast uint64) *scan {
	for {
		s.mu.Lock()
		// A scan from before the pools changed does not cover the new pools.
		atLeast = max(atLeast, s.poolsGeneration)
		if s.last != nil && s.last.generation >= atLeast {
			last := s.last
			s.mu.Unlock()
			return last
		}
		if s.inProgress == nil {
			next, pools := &scan{generation: s.generation, done: make(chan struct{})}, s.poolSet
			if err := s.lifecycle.start(func() { s.run(next, pools) }); err != nil {
				s.mu.Unlock()
				return &scan{err: err}
			}
			s.inProgress = next
		}
		running := s.inProgress
		s.mu.Unlock()
		select {
		case <-running.done:
			if running.generation >= atLeast {
				return running
			}
		case <-ctx.Done():
			return &scan{err: ctx.Err()}
		}
	}
}

// run performs a shared scan. It does not use the context of the first caller, because other callers wait for
// it too. Every command is limited by the host's stall timeout.
func (s *scanner) run(sc *scan, pools []provider.Pool) {
	s.scanInto(s.lifecycle.ctx, sc, pools)
	if s.trash != nil {
		s.trash.measure(sc)
	}
	s.mu.Lock()
	s.last, s.inProgress = sc, nil
	s.mu.Unlock()
	if s.report != nil {
		// Report before waking the waiters, so that the pool report is sent together with their reports.
		s.report(sc)
	}
	if s.sweep != nil {
		s.sweep(sc)
	}
	close(sc.done)
}

// scanInto scans the node and stores the result in sc.
func (s *scanner) scanInto(ctx context.Context, sc *scan, pools []provider.Pool) {
	sc.pools = pools
	sc.obs, sc.layerState, sc.err = s.scanFunc(ctx, pools)
	if err := sc.err; err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		// A scan can fail because the state changed while it ran, so retry once.
		sc.obs, sc.layerState, sc.err = s.scanFunc(ctx, pools)
	}
}

// refresh scans again if anything may have changed since the last scan.
func (s *scanner) refresh() {
	s.mu.Lock()
	generation := s.generation
	s.mu.Unlock()
	_ = s.observe(s.lifecycle.ctx, generation)
}
