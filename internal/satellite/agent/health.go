package agent

import (
	"context"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// healthInterval is the interval at which the health of the pools is polled. It is short because writes to a
// full pool hang, so the controller must be notified quickly.
const healthInterval = 5 * time.Second

// pollHealth starts a scan when the health of a pool changes, without waiting for the periodic scan.
func (a *Agent) pollHealth(ctx context.Context) {
	tick := time.NewTicker(healthInterval)
	defer tick.Stop()
	last := map[*scanner]string{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, s := range a.scanners {
			poller, ok := s.provider.(provider.HealthPoller)
			if !ok {
				continue
			}
			// A failed poll needs no report: the periodic scan still runs.
			if health, err := poller.PollHealth(ctx, a.cfg.Host, s.pools()); err == nil && health != last[s] {
				last[s] = health
				a.rescanAll()
			}
		}
	}
}
