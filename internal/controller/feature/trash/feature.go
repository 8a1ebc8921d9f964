// Package trash keeps the storage of deleted resources for a while. The deletion itself proceeds as usual, except
// that the nodes rename the storage instead of destroying it. The nodes report that space as free and purge it when it
// is needed (see satellite/reclaim), so placement and quotas do not know the trash.
//
// Invariant: a disk counts as stored only after its node has reported that all of its volumes were kept.
package trash

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Title is the name of the feature in the API reference.
const Title = "Trash"

// Feature returns what the feature registers.
func Feature(targets TargetRestorer) feature.Feature {
	return feature.Feature{
		Title:  Title,
		Routes: routes(targets),
		Timers: []operation.Timer{{Name: "purge of the trash", Wake: wake, Run: purgeWhenExpired}},
		Alerts: alerts(),
	}
}

func wake(c operation.Change) time.Duration {
	return operation.WakeIf(c.New.Trash.Len() > 0, operation.RetryInterval)
}

func purgeWhenExpired(_ context.Context, t operation.Tick) (time.Duration, error) {
	if t.World.Trash.Len() == 0 {
		return 0, nil
	}
	// A step of the wall clock must not shorten the retention.
	now := slices.MinFunc([]time.Time{t.Now, t.Started.Round(0).Add(t.Now.Sub(t.Started))}, time.Time.Compare)
	return operation.RetryInterval, t.Commit("housekeeping", func(tx *model.Tx) []string {
		return PurgeExpired(tx, now)
	})
}
