package server

import (
	"context"
	"net/http"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/monitor"
)

const (
	// minHistoryInterval is how often a standby copies a small history. A larger one is copied less often, so that the
	// copies average historyBytesPerSecond.
	minHistoryInterval    = 30 * time.Second
	historyBytesPerSecond = 128 << 10
	// firstHistoryDelay gives a new leader time to load the history, and keeps the copy out of the failover.
	firstHistoryDelay = 3 * time.Second
	historyTimeout    = 5 * time.Minute
)

// copyHistory keeps a copy of the leader's I/O history and events, so that they survive a failover.
func (m *member) copyHistory(ctx context.Context) {
	if m.cfg.BackupDir == "" {
		return
	}
	hasFailed := false
	for wait := firstHistoryDelay; pause(ctx, wait, nil); {
		n := m.leader.Load()
		if n == nil {
			wait = firstHistoryDelay
			continue
		}
		size, err := m.importHistory(ctx, n)
		// A single failure is normal during a failover.
		if err != nil && hasFailed && ctx.Err() == nil {
			m.cfg.Log.Warn("cannot copy the leader's I/O history; a failover will leave a gap", "err", err)
		}
		hasFailed = err != nil
		wait = max(minHistoryInterval, time.Duration(size/historyBytesPerSecond)*time.Second)
	}
}

func (m *member) importHistory(ctx context.Context, n *leaderInfo) (size int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	ctx, stop := m.untilReplaced(ctx, n)
	defer stop()
	base, transport, err := m.findLeader(ctx, n)
	if err != nil {
		return 0, err
	}
	body, err := n.open(ctx, transport, http.MethodGet, base.String()+pathHistory)
	if err != nil {
		return 0, err
	}
	defer body.Close()
	return monitor.Import(m.cfg.BackupDir, body)
}

// historyHandler sends the history to a standby.
func historyHandler(c *Controller) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if c.monitor.Export(w) != nil {
			panic(http.ErrAbortHandler) // the standby must not take a truncated response for the history
		}
	})
}
