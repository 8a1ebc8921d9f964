package rules

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Timer returns the timer that applies the rules to a resource again, for example to place a tiebreaker for which no
// node was found.
func Timer() operation.Timer {
	return operation.Timer{Name: "check of the tiebreaker and pending changes", PerResource: operation.RetryInterval,
		Run: revisit}
}

func revisit(_ context.Context, t operation.Tick) (time.Duration, error) {
	if d, ok := t.World.Definitions.Get(t.Resource); !ok || !NeedsRevisit(t.World, d) {
		return 0, nil
	}
	return operation.RetryInterval, t.Commit("housekeeping", func(tx *model.Tx) []string {
		tx.Revisit(t.Resource)
		return nil
	})
}
