package server

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/repair"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Timing of automatic repairs. The delay between two repairs of a resource starts at minRepairDelay and
// doubles up to maxRepairDelay.
const (
	doctorInterval = 10 * time.Second
	minRepairDelay = 20 * time.Second
	maxRepairDelay = time.Hour
)

// repairBackoff holds the time of the next repair of a resource, and the current delay.
type repairBackoff struct {
	next time.Time
	wait time.Duration
}

// runDoctor periodically reconnects replicas that DRBD has disconnected, if that cannot lose data, and cancels
// reconnect requests that have expired.
func (c *Controller) runDoctor(ctx context.Context) {
	backoffs := map[string]repairBackoff{}
	tick := time.NewTicker(doctorInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			c.expireReconnectRequests(ctx, now)
			c.repairAll(ctx, now, backoffs)
		}
	}
}

func (c *Controller) expireReconnectRequests(ctx context.Context, now time.Time) {
	expired := repair.ExpiredRequests(c.eng.World(), now)
	if len(expired) == 0 {
		return
	}
	_, err := c.eng.Do(ctx, "doctor", func(tx *model.Tx) error {
		for _, r := range expired {
			repair.ExpireRequest(tx, r.Definition, r.Node)
		}
		return nil
	})
	if err != nil && ctx.Err() == nil {
		c.cfg.Log.Error("failed to cancel expired reconnect requests", "err", err)
	}
}

func (c *Controller) repairAll(ctx context.Context, now time.Time, backoffs map[string]repairBackoff) {
	w := c.eng.World()
	unhealthy := map[string]bool{}
	for _, d := range repair.AutoHealCandidates(w) {
		unhealthy[d.Name] = true
		backoff, retried := backoffs[d.Name]
		if retried && now.Before(backoff.next) {
			continue
		}
		diagnosis := repair.WithoutIneffective(rest.Diagnose(ctx, c.links, w, d))
		if ctx.Err() != nil {
			return
		}
		backoff.next = now.Add(max(backoff.wait, minRepairDelay))
		if len(diagnosis.SafeActions) == 0 {
			backoffs[d.Name] = backoff
			continue
		}
		backoff.wait = min(max(2*backoff.wait, minRepairDelay), maxRepairDelay)
		backoff.next = now.Add(backoff.wait)
		backoffs[d.Name] = backoff
		if _, err := c.eng.Do(ctx, "doctor", func(tx *model.Tx) error {
			repair.Heal(tx, d, diagnosis)
			return nil
		}); err != nil {
			if ctx.Err() == nil {
				c.cfg.Log.Error("failed to start an automatic repair", "res", d.Name, "err", err)
			}
			continue
		}
		for _, a := range diagnosis.SafeActions {
			c.cfg.Log.Info("starting an automatic repair", "action", a.Kind, "res", d.Name, "node", a.Node, "peer",
				a.Peer, "reason", a.Reason)
		}
	}
	for name, backoff := range backoffs {
		// Reset the backoff of a resource that has been healthy for the length of its delay.
		if !unhealthy[name] && now.After(backoff.next.Add(backoff.wait)) {
			delete(backoffs, name)
		}
	}
}
