package redundancy

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	rebalanceInterval = 10 * time.Minute
	timerActor        = "housekeeping"
)

func timers() []operation.Timer {
	return []operation.Timer{
		{Name: "progress of the moves", Wake: wakeMoves, Run: runMoves},
		{Name: "eviction and evacuation of nodes", Wake: wakeNodes, Run: runNodes},
		{Name: "automatic rebuild", Wake: wakeRebuilds, Run: new(rebuilder).run},
		{Name: "balancing of replicas", Wake: afterSettings(0), Run: new(balancer).run},
		{Name: "automatic rebalancing", Wake: afterSettings(rebalanceInterval), Run: runRebalancing},
		{Name: "check for auto-diskful", PerResource: operation.CheckInterval, Run: runAutoDiskful},
	}
}

func afterSettings(delay time.Duration) func(operation.Change) time.Duration {
	return func(c operation.Change) time.Duration { return operation.WakeIf(c.All, delay) }
}

func wakeMoves(c operation.Change) time.Duration {
	if c.All {
		return operation.Promptly
	}
	for _, name := range c.Definitions {
		if d, ok := c.New.Definitions.Get(name); ok && d.Moves != nil {
			return operation.Promptly
		}
	}
	// An evacuation may end without any move.
	return operation.WakeIf(len(c.Definitions) > 0 || len(c.DirectNodes) > 0, operation.CheckInterval)
}

// runMoves advances all moves together, because their priorities and the limits of the nodes span the cluster.
func runMoves(_ context.Context, t operation.Tick) (time.Duration, error) {
	if !IsActive(t.World) {
		return 0, nil
	}
	return operation.CheckInterval, t.Commit(timerActor, func(tx *model.Tx) []string { Schedule(tx); return nil })
}

func wakeNodes(c operation.Change) time.Duration {
	return operation.WakeIf(c.All || len(c.DirectNodes) > 0, operation.CheckInterval)
}

func runNodes(_ context.Context, t operation.Tick) (time.Duration, error) {
	if !NodesNeedAttention(t.World) {
		return 0, nil
	}
	return operation.CheckInterval, t.Commit(timerActor, MaintainNodes)
}

func runRebalancing(_ context.Context, t operation.Tick) (time.Duration, error) {
	if !IsRebalanceAutomatic(t.World) {
		return 0, nil
	}
	return rebalanceInterval, t.Commit(timerActor, RebalanceAutomatically)
}

func runAutoDiskful(_ context.Context, t operation.Tick) (time.Duration, error) {
	if d, ok := t.World.Definitions.Get(t.Resource); !ok || !NeedsAutoDiskful(t.World, d) {
		return 0, nil
	}
	return operation.CheckInterval, t.Commit(timerActor, func(tx *model.Tx) []string {
		return AutoDiskful(tx, t.Resource)
	})
}

// balancer adjusts the number of replicas at the configured interval.
type balancer struct{ lastRun time.Time }

func (b *balancer) run(_ context.Context, t operation.Tick) (time.Duration, error) {
	interval := BalanceInterval(t.World)
	if wait := interval - t.Now.Sub(cmp.Or(b.lastRun, t.Started)); wait > 0 {
		return wait, nil
	}
	var outcome Outcome
	err := t.Commit("balance", func(tx *model.Tx) []string {
		outcome = Balance(tx)
		return outcome.Log
	})
	if outcome.IsQueued || err != nil {
		return operation.CheckInterval, err
	}
	b.lastRun = t.Now
	return interval, nil
}

func wakeRebuilds(c operation.Change) time.Duration {
	return operation.WakeIf(c.All || len(c.Definitions) > 0 || len(c.DirectNodes) > 0, operation.RetryInterval)
}

// rebuilder replaces the failed disks whose grace period is over. The period is measured with the monotonic clock. It
// starts again on a new leader, and after each attempt.
type rebuilder struct {
	// failedSince maps the UUID of a resource to when it was first seen to need a rebuild.
	failedSince map[string]time.Time
}

func (r *rebuilder) run(_ context.Context, t operation.Tick) (time.Duration, error) {
	failedSince := map[string]time.Time{}
	var due []string
	for d := range t.World.Definitions.All {
		delay, isNeeded := RebuildDelay(t.World, d)
		if !isNeeded {
			continue
		}
		failedSince[d.UUID] = cmp.Or(r.failedSince[d.UUID], t.Now)
		if t.Now.Sub(failedSince[d.UUID]) >= delay {
			due = append(due, d.Name)
		}
	}
	r.failedSince = failedSince
	if len(failedSince) == 0 {
		return 0, nil
	}
	var started []string
	err := t.Commit("automatic rebuild", func(tx *model.Tx) []string {
		actions := RebuildElsewhere(tx, due)
		started = uuidsWithMoves(tx.World, due)
		return actions
	})
	if err != nil {
		return 0, err
	}
	for _, uuid := range started {
		delete(failedSince, uuid)
	}
	return operation.RetryInterval, nil
}

func uuidsWithMoves(w *model.World, resources []string) (out []string) {
	for _, name := range resources {
		if d, ok := w.Definitions.Get(name); ok && d.Moves != nil {
			out = append(out, d.UUID)
		}
	}
	return out
}
