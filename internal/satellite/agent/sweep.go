package agent

import (
	"context"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// sweepState tracks a scanner's execution of the steps of its provider.Sweeper.
type sweepState struct {
	running bool
	// minGeneration is the first generation whose scans reflect the previous sweep.
	minGeneration uint64
	// failures holds the errors that were already logged, so that they are not logged after every scan.
	failures map[string]bool
}

// sweep runs the steps of a provider.Sweeper in the background. For a deferred deletion, the tags on the device serve
// as the grant, because its resource may have been deleted long ago.
func (a *Agent) sweep(s *scanner, sc *scan) {
	select {
	case s.trash.scanned <- struct{}{}:
	default:
	}
	sweeper, ok := s.provider.(provider.Sweeper)
	if !ok || sc.err != nil {
		return
	}
	// An extension is permanent, so the trash goes first.
	plans := sweeper.PlanSweep(slices.DeleteFunc(slices.Clone(sc.pools), s.trashOf(sc).IsShort), sc.obs)
	if len(plans) == 0 || a.isAttachOnly() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sweepState.running || sc.generation < s.sweepState.minGeneration {
		return
	}
	// start fails if the agent has stopped.
	s.sweepState.running = s.lifecycle.start(func() { a.sweepAll(s.lifecycle.ctx, s, plans) }) == nil
}

func (a *Agent) isAttachOnly() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.attachOnly
}

func (a *Agent) sweepAll(ctx context.Context, s *scanner, plans [][]provider.Step) {
	swept := false
	failures := map[string]bool{}
	for _, steps := range plans {
		err := a.sweepOne(ctx, steps)
		if err == nil {
			swept = true
			continue
		}
		message := err.Error()
		failures[message] = true
		if ctx.Err() == nil && !s.isFailureLogged(message) {
			a.cfg.Log.Warn("pool maintenance failed; will retry", "err", err)
		}
	}
	generation := s.invalidate()
	s.mu.Lock()
	s.sweepState = sweepState{minGeneration: generation, failures: failures}
	s.mu.Unlock()
	if swept {
		// The pool has more free space now.
		s.refresh()
	}
}

func (s *scanner) isFailureLogged(message string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sweepState.failures[message]
}

func (a *Agent) sweepOne(ctx context.Context, steps []provider.Step) error {
	for _, st := range steps {
		a.cfg.Log.Info("step", "reason", st.Why, "op", st.String())
		if err := provider.Execute(ctx, a.cfg.Host, st); err != nil {
			return err
		}
	}
	return nil
}
