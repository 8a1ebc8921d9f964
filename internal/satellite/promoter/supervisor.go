package promoter

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// Intervals and timeouts of a supervisor.
const (
	// monitorInterval is the interval at which running services are monitored.
	monitorInterval = 15 * time.Second
	// initialMonitorInterval is the first interval after a start. It doubles up to monitorInterval. The first
	// intervals are short because monitoring also records the connected clients, most of which connect right
	// after a start. After a failover, the next node sends tickle ACKs to the recorded clients.
	initialMonitorInterval = 2 * time.Second
	// retryDelay is the pause after a failed query or action.
	retryDelay = 5 * time.Second
	// eventDelay batches DRBD events, which arrive in bursts.
	eventDelay = 50 * time.Millisecond
	// routineQueryTimeout limits a query to systemd that the next step repeats. A loss of quorum goes unnoticed for
	// that long.
	routineQueryTimeout = time.Second
	// finalQueryTimeout limits the last query before a stop. It outlasts the reload of systemd that drbd-reactor
	// causes when it starts.
	finalQueryTimeout = 15 * time.Second
	// exitTimeout limits the time for stopping services when the satellite exits.
	exitTimeout = 50 * time.Second
)

// supervisor manages the services of one resource on this node.
type supervisor struct {
	worker
	state reactor.State
	// blockReason returns why the services must not run on this node, or "".
	blockReason func(resource string, started bool) string
	node        func(context.Context) string
	// isManaged reports whether the satellite itself brings the resource up.
	isManaged func(resource string) bool
	// isConfirmed is set while the configuration can be trusted; see Confirmation.
	isConfirmed atomic.Bool
	// inherited is the configuration with which a previous supervisor or run of the satellite started
	// services. It is nil once they are stopped or resumed.
	inherited *reactor.Service
	// wake is signaled when the state may have changed.
	wake chan struct{}
	// outcome receives the result of the running start or stop, and cancel aborts it.
	outcome chan reactor.Outcome
	cancel  context.CancelFunc
	// nextMonitor is when the services are monitored next, and currentMonitorInterval is the current interval.
	nextMonitor            time.Time
	currentMonitorInterval time.Duration
	// monitorResult receives the result of a running monitor check, and cancelMonitor aborts it.
	// failedService is the service that the last check found stopped.
	monitorResult chan string
	cancelMonitor context.CancelFunc
	failedService string
}

func (s *supervisor) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// run supervises the services until the context is canceled. Running services are left running.
func (s *supervisor) run(ctx context.Context) {
	for ctx.Err() == nil {
		s.wait(ctx, s.step(ctx))
	}
	if s.cancel != nil {
		s.cancel()
		<-s.outcome
	}
}

// step observes the state, decides and acts once. It returns the time until the next step.
func (s *supervisor) step(ctx context.Context) time.Duration {
	seen, err := s.observe(ctx)
	if err != nil {
		if ctx.Err() == nil {
			s.log.Warn("cannot determine the state of the resource", "err", err)
		}
		return retryDelay
	}
	if s.fenceIfSuspended(ctx, seen) {
		seen.BlockedReason = cmp.Or(seen.BlockedReason, "quorum or access to up-to-date data is lost")
	}
	if s.shouldHandOver(ctx, seen) {
		s.log.Info("drbd-reactor has taken over the running services")
		s.removeRecord(ctx)
		s.state = s.state.AfterStop()
		return 0
	}
	inherits := s.inherited != nil
	if inherits && !s.inherit(ctx, seen) {
		return 0
	}
	primaryWhileIdle := s.state.Phase == reactor.Idle && seen.Primary && seen.BlockedReason == ""
	if inherits || (primaryWhileIdle && s.hasUnrecordedServices(ctx)) {
		s.state = reactor.Resume(seen)
		s.startAsync(ctx, true)
		return monitorInterval
	}
	next, decision := s.state.Next(s.cfg, seen, time.Now())
	if next.Phase != s.state.Phase {
		s.log.Debug("service phase changed", "from", s.state.Phase, "to", next.Phase)
	}
	if s.state.Phase == reactor.Frozen && decision == reactor.Stop {
		s.freezeOrThaw(ctx, reactor.Thaw) // systemd cannot stop a frozen unit
	}
	s.state = next
	s.monitor(ctx)
	s.act(ctx, decision)
	if s.state.Phase == reactor.Waiting {
		return time.Until(s.state.StartTime(s.cfg, seen))
	}
	if s.state.Phase == reactor.Active && s.monitorResult == nil {
		return time.Until(s.nextMonitor)
	}
	return monitorInterval
}

func (s *supervisor) observe(ctx context.Context) (reactor.Observation, error) {
	seen, known, err := observeResource(ctx, s.host, s.cfg.Resource)
	if err != nil {
		return seen, err
	}
	needsAdjust := !known && s.cfg.AdjustOnStart && !s.isManaged(s.cfg.Resource)
	if needsAdjust && s.state.Phase == reactor.Idle {
		if _, err := hostio.RunChecked(ctx, s.host, hostio.Command("drbdadm", "adjust", s.cfg.Resource)); err != nil {
			return seen, err
		}
		seen, _, err = observeResource(ctx, s.host, s.cfg.Resource)
	}
	seen.Node, seen.BlockedReason = s.node(ctx), s.blockReason(s.cfg.Resource, s.startedConfig() != nil)
	if !seen.Primary && s.cfg.IsGatewayTarget && !s.isConfirmed.Load() {
		seen.BlockedReason = "the controller has not confirmed the target's settings since the satellite started"
	}
	if !seen.Primary {
		// A file is removed on all nodes at once. The node that notices last must not take over the services.
		if _, err := s.host.ReadFile(ctx, s.cfg.Path); errors.Is(err, fs.ErrNotExist) {
			seen.BlockedReason = "the configuration file was removed"
		}
	}
	seen.FailedEntry, s.failedService = s.failedService, ""
	return seen, err
}

// monitor checks in the background whether the services are running, so that a hanging agent cannot hide a
// loss of quorum.
func (s *supervisor) monitor(ctx context.Context) {
	switch {
	case s.state.Phase != reactor.Active && s.monitorResult != nil:
		s.cancelMonitor()
		s.monitorResult = nil
	case s.state.Phase == reactor.Active && s.monitorResult == nil && !time.Now().Before(s.nextMonitor):
		result := make(chan string, 1)
		ctx, s.cancelMonitor = context.WithCancel(ctx)
		s.monitorResult = result
		go func() { result <- s.findStopped(ctx) }()
	}
}

func (s *supervisor) scheduleMonitor(pause time.Duration) {
	s.currentMonitorInterval = max(pause, initialMonitorInterval)
	s.nextMonitor = time.Now().Add(s.currentMonitorInterval)
}

// act carries out a decision. Starts and stops continue in the background.
func (s *supervisor) act(ctx context.Context, decision reactor.Action) {
	switch decision {
	case reactor.Start:
		s.startAsync(ctx, false)
	case reactor.Stop:
		s.log.Info("stopping services on this node", "reason", s.state.StopReason)
		if s.cancel != nil {
			s.cancel()
			<-s.outcome
		}
		ctx, s.cancel = context.WithCancel(ctx)
		go func() { s.stop(ctx); s.outcome <- reactor.Done }()
	case reactor.Freeze, reactor.Thaw:
		s.log.Warn("quorum changed; freezing or thawing the services", "action", string(decision))
		s.freezeOrThaw(ctx, decision)
	}
}

// startAsync starts the services in the background. If resumed is set, some of them may already be running.
func (s *supervisor) startAsync(ctx context.Context, resumed bool) {
	ctx, s.cancel = context.WithCancel(ctx)
	go func() { s.outcome <- s.start(ctx, resumed) }()
}

// wait waits for an event, for a running operation to finish, or for the time limit.
func (s *supervisor) wait(ctx context.Context, limit time.Duration) {
	t := time.NewTimer(max(limit, 0))
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	case <-s.wake:
		sleep(ctx, eventDelay)
	case s.failedService = <-s.monitorResult:
		s.cancelMonitor()
		s.monitorResult = nil
		s.scheduleMonitor(min(2*s.currentMonitorInterval, monitorInterval))
	case o := <-s.outcome:
		s.cancel()
		s.cancel = nil
		if ctx.Err() != nil {
			return // canceled; the phase records what remains to be done
		}
		s.scheduleMonitor(initialMonitorInterval)
		if s.state.Phase == reactor.Stopping {
			s.state = s.state.AfterStop()
			return
		}
		s.state = s.state.AfterStart(o, time.Now())
	}
}
