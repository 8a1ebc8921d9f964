package effects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
)

// presenceInterval is how long a backup can count toward an RPO after someone has deleted it from its bucket.
const presenceInterval = time.Hour

func wakePresence(c operation.Change) time.Duration {
	hasRemote := false
	for range c.New.Remotes.All {
		hasRemote = true
		break
	}
	return operation.WakeIf(hasRemote && (c.All || len(c.Operations) > 0), presenceInterval)
}

// checkPresence lists the buckets on which an RPO depends. A listing records the backups that are gone or incomplete.
func (s *Runner) checkPresence(ctx context.Context, t operation.Tick) (again time.Duration, errs error) {
	_, isUnlocked := t.World.MasterKey()
	for name, hasRPO := range backup.BucketsInUse(t.World) {
		if again = presenceInterval; !hasRPO || !isUnlocked {
			continue
		}
		listCtx, cancel := context.WithTimeout(ctx, catalogTimeout)
		_, err := s.Catalog(listCtx, name)
		cancel()
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("remote %s: %w", name, err))
		}
	}
	return again, errs
}
