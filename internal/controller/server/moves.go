package server

import (
	"cmp"
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// moveDelay combines the reports that may let a move proceed.
	moveDelay         = 250 * time.Millisecond
	rebalanceInterval = 10 * time.Minute
)

func (h *housekeeping) wakeMoves(w *model.World, t model.Touched) {
	hasMoves := t.All
	for _, name := range t.Definitions {
		if d, ok := w.Definitions.Get(name); ok && d.Moves != nil {
			hasMoves = true
		}
	}
	if hasMoves {
		h.queue.AddAfter(taskMoves, moveDelay)
	}
	if t.All || len(t.Definitions)+len(t.DirectNodes) > 0 {
		h.queue.AddAfter(taskMoves, checkInterval) // an evacuation may end without any move
		h.queue.AddAfter(taskRebuild, retryInterval)
	}
	if t.All {
		h.queue.AddAfter(taskRebalance, rebalanceInterval)
	}
}

func (h *housekeeping) scheduleMoves(ctx context.Context) (time.Duration, error) {
	if !redundancy.IsActive(h.eng.World()) {
		return 0, nil
	}
	return checkInterval, h.commit(ctx, "housekeeping", func(tx *model.Tx) []string {
		redundancy.Schedule(tx)
		return nil
	})
}

// rebuild replaces the failed disks whose grace period is over. The period is measured with the monotonic clock. It
// starts again on a new leader, and after each attempt.
func (h *housekeeping) rebuild(ctx context.Context) (time.Duration, error) {
	w, failedSince := h.eng.World(), map[string]time.Time{}
	var due []string
	for d := range w.Definitions.All {
		delay, isNeeded := redundancy.RebuildDelay(w, d)
		if !isNeeded {
			continue
		}
		failedSince[d.UUID] = cmp.Or(h.failedSince[d.UUID], time.Now())
		if time.Since(failedSince[d.UUID]) >= delay {
			due = append(due, d.Name)
		}
	}
	if h.failedSince = failedSince; len(failedSince) == 0 {
		return 0, nil
	}
	err := h.commit(ctx, "automatic rebuild", func(tx *model.Tx) []string {
		return redundancy.RebuildElsewhere(tx, due)
	})
	for _, name := range due {
		if d, ok := h.eng.World().Definitions.Get(name); ok && d.Moves != nil {
			delete(failedSince, d.UUID)
		}
	}
	return retryInterval, err
}
