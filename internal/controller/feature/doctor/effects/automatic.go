package effects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Timing of automatic repairs. The delay between two repairs of a resource starts at minRepairDelay and
// doubles up to maxRepairDelay.
const (
	minRepairDelay = 20 * time.Second
	maxRepairDelay = time.Hour
)

// repairBackoff holds the time of the next repair of a resource, and the current delay.
type repairBackoff struct {
	next time.Time
	wait time.Duration
}

// checkResource handles the timeouts of a resource and starts its automatic repairs.
func (s *Service) checkResource(ctx context.Context, t operation.Tick) (again time.Duration, err error) {
	w, key := t.World, t.Resource
	d, ok := w.Definitions.Get(key)
	if !ok {
		s.repairs.Delete(key)
		return 0, nil
	}
	overdue, hasDownLinks := health.OverdueLinks(w, key, t.Now)
	hasRequests, needsHealing := doctor.HasRequests(w, key), doctor.NeedsAutoHeal(w, d)
	if hasDownLinks && len(overdue) > 0 {
		_, err = s.Engine.Do(ctx, "", func(tx *model.Tx) error { health.MarkOverdueLinks(tx, key); return nil })
	}
	if hasRequests {
		expire := func(tx *model.Tx) []string { doctor.ExpireRequests(tx, key); return nil }
		err = errors.Join(err, t.Commit("doctor", expire))
	}
	if needsHealing {
		err = errors.Join(err, s.heal(ctx, w, d))
	}
	if hasDownLinks || hasRequests || needsHealing {
		again = operation.CheckInterval
	}
	return again, err
}

// heal reconnects the replicas that DRBD has disconnected, if that cannot lose data.
func (s *Service) heal(ctx context.Context, w *model.World, d *model.Definition) error {
	stored, _ := s.repairs.LoadOrStore(model.Key(d.Name), &repairBackoff{})
	backoff, now := stored.(*repairBackoff), time.Now()
	if now.Before(backoff.next) {
		return nil
	}
	if now.After(backoff.next.Add(backoff.wait)) {
		backoff.wait = 0 // the resource has been healthy for the length of its delay
	}
	diagnosis := doctor.WithoutIneffective(s.diagnose(ctx, w, d))
	if len(diagnosis.SafeActions) == 0 || ctx.Err() != nil {
		backoff.next = now.Add(max(backoff.wait, minRepairDelay))
		return nil
	}
	backoff.wait = min(max(2*backoff.wait, minRepairDelay), maxRepairDelay)
	backoff.next = now.Add(backoff.wait)
	_, err := s.Engine.Do(ctx, "doctor", func(tx *model.Tx) error { doctor.Heal(tx, d, diagnosis); return nil })
	if err != nil {
		return fmt.Errorf("cannot start an automatic repair: %w", err)
	}
	for _, a := range diagnosis.SafeActions {
		s.Log.Info("starting an automatic repair", "action", a.Kind, "res", d.Name, "node", a.Node, "peer",
			a.Peer, "reason", a.Reason)
	}
	return nil
}
