package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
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
func (h *housekeeping) checkResource(ctx context.Context, key string) (again time.Duration, err error) {
	w := h.eng.World()
	d, ok := w.Definitions.Get(key)
	if !ok {
		h.repairs.Delete(key)
		return 0, nil
	}
	var errs []error
	if overdue, pending := health.OverdueLinks(w, key, time.Now()); pending {
		if again = checkInterval; len(overdue) > 0 {
			_, err = h.eng.Do(ctx, "", func(tx *model.Tx) error { health.MarkOverdueLinks(tx, key); return nil })
		}
	}
	if doctor.HasRequests(w, key) {
		expire := func(tx *model.Tx) []string { doctor.ExpireRequests(tx, key); return nil }
		again, errs = checkInterval, append(errs, h.commit(ctx, "doctor", expire))
	}
	if redundancy.NeedsAutoDiskful(w, d) {
		adjust := func(tx *model.Tx) []string { return redundancy.AutoDiskful(tx, key) }
		again, errs = checkInterval, append(errs, h.commit(ctx, "housekeeping", adjust))
	}
	if doctor.NeedsAutoHeal(w, d) {
		again, errs = checkInterval, append(errs, h.heal(ctx, w, d))
	}
	return again, errors.Join(append(errs, err)...)
}

// heal reconnects the replicas that DRBD has disconnected, if that cannot lose data.
func (h *housekeeping) heal(ctx context.Context, w *model.World, d *model.Definition) error {
	stored, _ := h.repairs.LoadOrStore(model.Key(d.Name), &repairBackoff{})
	backoff, now := stored.(*repairBackoff), time.Now()
	if now.Before(backoff.next) {
		return nil
	}
	if now.After(backoff.next.Add(backoff.wait)) {
		backoff.wait = 0 // the resource has been healthy for the length of its delay
	}
	diagnosis := doctor.WithoutIneffective(rest.Diagnose(ctx, h.links, w, d))
	if len(diagnosis.SafeActions) == 0 || ctx.Err() != nil {
		backoff.next = now.Add(max(backoff.wait, minRepairDelay))
		return nil
	}
	backoff.wait = min(max(2*backoff.wait, minRepairDelay), maxRepairDelay)
	backoff.next = now.Add(backoff.wait)
	_, err := h.eng.Do(ctx, "doctor", func(tx *model.Tx) error { doctor.Heal(tx, d, diagnosis); return nil })
	if err != nil {
		return fmt.Errorf("cannot start an automatic repair: %w", err)
	}
	for _, a := range diagnosis.SafeActions {
		h.cfg.Log.Info("starting an automatic repair", "action", a.Kind, "res", d.Name, "node", a.Node, "peer",
			a.Peer, "reason", a.Reason)
	}
	return nil
}
