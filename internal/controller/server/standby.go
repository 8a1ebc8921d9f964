package server

import (
	"context"
	"errors"
	"runtime/debug"
	"time"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

const (
	// pollsPerTTL is how often a standby reads the lease within its TTL.
	pollsPerTTL = 15
	// urgentPollInterval replaces that interval while requests are waiting for a leader.
	urgentPollInterval = 10 * time.Millisecond
	// followInterval is how often a standby reads the leader's changes.
	followInterval = 250 * time.Millisecond
	// unpublishedTTL is assumed for a lease whose holder has not published its TTL: a controller that is still
	// loading or of an older version, or an administrative command.
	unpublishedTTL = 3 * time.Second
)

// candidacy decides when a standby claims the lease.
type candidacy struct {
	watch store.LeaseWatcher
	// availableSince is when the lease was first read as free or expired; zero while it is held.
	availableSince time.Time
}

// observe records a lease that was read at the time now, and reports whether it is free or expired.
func (c *candidacy) observe(lease store.Lease, now time.Time, ttl time.Duration) (available bool) {
	if !c.watch.IsExpired(lease, now, ttl) {
		c.availableSince = time.Time{}
		return false
	}
	if c.availableSince.IsZero() {
		c.availableSince = now
	}
	return true
}

// standBy follows the leader until this controller has acquired the lease. It returns false if ctx is canceled.
func (m *member) standBy(ctx context.Context, follower *engine.Follower) (store.Lease, bool) {
	m.follower.Store(follower)
	stopFollowing := make(chan struct{})
	defer close(stopFollowing)
	holder, following, failing := uuid.NewString(), false, false
	var c candidacy
	for first := true; first || m.awaitNextPoll(ctx); first = false {
		lease, err := m.pollLeader(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			m.cfg.Log.Error("failed to read the current leader", "err", err)
		}
		if failing = err != nil; failing {
			c.availableSince = time.Time{}
			continue
		}
		now := time.Now()
		available := c.observe(lease, now, m.ttlOfLeader())
		if !available {
			m.leaseSeen.Store(&now)
		}
		delay := m.claimDelay(lease, now, following && follower.Loading())
		// The lease is already this controller's if the response to an earlier claim was lost.
		if lease.Holder == holder || (available && now.Sub(c.availableSince) >= delay) {
			if claimed, ok := m.claim(ctx, lease, holder); ok {
				return claimed, true
			}
		}
		if !following && lease.Holder != "" {
			m.cfg.Log.Info("another controller is the leader; this controller is a standby and forwards requests",
				"leader", lease.Holder)
			following = true
			go m.follow(ctx, follower, stopFollowing)
		}
	}
	return store.Lease{}, false
}

// pollLeader reads the lease, and learns how to reach its holder.
func (m *member) pollLeader(ctx context.Context) (store.Lease, error) {
	lease, text, err := m.db.Leader(ctx)
	if err == nil {
		m.learnLeader(lease, text)
	}
	return lease, err
}

// awaitNextPoll waits until the lease should be read again. It returns false if ctx is canceled.
func (m *member) awaitNextPoll(ctx context.Context) bool {
	if m.waiting.Load() > 0 {
		return pause(ctx, urgentPollInterval, nil)
	}
	return pause(ctx, m.cfg.leaseTTL()/pollsPerTTL, m.pollNow)
}

// ttlOfLeader returns how long the leader considers its lease valid. Its configuration may differ from this
// controller's.
func (m *member) ttlOfLeader() time.Duration {
	if n := m.leader.Load(); n != nil && n.LeaseTTL > 0 {
		return n.LeaseTTL
	}
	return max(m.cfg.leaseTTL(), unpublishedTTL)
}

// claimDelay returns how long this standby leaves an available lease to a better candidate. A leader that still
// responds is probably waiting for a slow database, which a failover would not improve. A standby that is
// loading would take over later than any other.
func (m *member) claimDelay(lease store.Lease, now time.Time, loading bool) time.Duration {
	ttl := m.ttlOfLeader()
	leaderResponds := lease.Holder != "" && isRecent(m.leaderSeen.Load(), now, ttl-m.heartbeatInterval())
	if leaderResponds || loading {
		return ttl
	}
	return 0
}

// claim acquires the lease if it has not changed since it was seen.
func (m *member) claim(ctx context.Context, seen store.Lease, holder string) (store.Lease, bool) {
	if m.stopping.Load() {
		return store.Lease{}, false
	}
	lease, err := store.Claim(ctx, m.db, seen, holder, time.Now(), m.cfg.leaseTTL())
	switch {
	case err == nil:
		m.cfg.Log.Info("this controller is now the leader", "epoch", lease.Epoch)
	case !errors.Is(err, store.ErrLeaseHeld) && ctx.Err() == nil:
		m.cfg.Log.Error("failed to acquire the database lease", "err", err)
	}
	return lease, err == nil
}

// isLoading reports whether this standby would take over more slowly than usual.
func (m *member) isLoading() bool {
	f := m.follower.Load()
	return (f != nil && f.Loading()) || m.settling.Load()
}

// follow keeps the follower current until stop is closed. That does not cancel a load in progress, because the
// new leader needs its result.
func (m *member) follow(ctx context.Context, f *engine.Follower, stop <-chan struct{}) {
	for failing, reloading := false, false; ; {
		began, wait := time.Now(), followInterval
		m.settling.Store(f.Loading())
		loaded, err := f.Update(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			m.cfg.Log.Error("failed to follow the leader's changes", "err", err)
		}
		if failing = err != nil; loaded && !failing {
			m.cfg.Log.Info("loaded the cluster state as a standby", "took", time.Since(began))
			debug.FreeOSMemory() // the raw records are no longer needed
			wait = 0             // the journal reaches back only so far
		}
		m.settling.Store(false)
		if loaded && reloading {
			wait = max(followInterval, 4*time.Since(began)) // the leader's changes cannot be followed at present
		}
		reloading = loaded
		select {
		case <-ctx.Done():
			return
		case <-stop:
			return
		case <-time.After(wait):
		}
	}
}
