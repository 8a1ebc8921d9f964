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

// doctor periodically reconnects replicas that DRBD has disconnected, if that cannot lose data, and cancels
// reconnect requests that have expired.
func (c *Controller) doctor(ctx context.Context) {
	backoffs := map[string]repairBackoff{}
	tick := time.NewTicker(doctorInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-tick.C:
			c.expireRejoins(ctx, now)
			c.repairAll(ctx, now, backoffs)
		}
	}
}

func (c *Controller) expireRejoins(ctx context.Context, now time.Time) {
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
		t, retried := backoffs[d.Name]
		if retried && now.Before(t.next) {
			continue
		}
		found := repair.WithoutIneffective(rest.Diagnose(ctx, c.links, w, d))
		if ctx.Err() != nil {
			return
		}
		t.next = now.Add(max(t.wait, minRepairDelay))
		if len(found.SafeActions) == 0 {
			backoffs[d.Name] = t
			continue
		}
		t.wait = min(max(2*t.wait, minRepairDelay), maxRepairDelay)
		t.next = now.Add(t.wait)
		backoffs[d.Name] = t
		if _, err := c.eng.Do(ctx, "doctor", func(tx *model.Tx) error {
			repair.Heal(tx, d, found)
			return nil
		}); err != nil {
			if ctx.Err() == nil {
				c.cfg.Log.Error("failed to start an automatic repair", "res", d.Name, "err", err)
			}
			continue
		}
		for _, a := range found.SafeActions {
			c.cfg.Log.Info("starting an automatic repair", "action", a.Kind, "res", d.Name, "node", a.Node, "peer",
				a.Peer, "reason", a.Reason)
		}
	}
	for name, t := range backoffs {
		// Reset the backoff of a resource that has been healthy for the length of its delay.
		if !unhealthy[name] && now.After(t.next.Add(t.wait)) {
			delete(backoffs, name)
		}
	}
}
