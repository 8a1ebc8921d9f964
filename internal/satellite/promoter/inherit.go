package promoter

import (
	"context"
	"reflect"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// startedConfig returns the configuration of the services that may be running on this node, or nil. Other
// goroutines may call it only after run has returned.
func (s *supervisor) startedConfig() *reactor.Service {
	if s.inherited != nil || s.state.Phase == reactor.Standby || s.state.Phase == reactor.Waiting {
		return s.inherited
	}
	return s.cfg
}

// inherit handles the services that a previous configuration or run of the satellite started, and reports
// whether to resume them. A changed or removed entry is stopped after all entries that follow it, because
// they depend on it. A target cannot be changed under its logical units, and clients must be blocked in the
// meantime.
func (s *supervisor) inherit(ctx context.Context, seen reactor.Observation) (resume bool) {
	if !seen.Primary || seen.Blocked != "" || s.startedByReactor(ctx) {
		s.stopServices(ctx, "the resource is no longer promoted here, or its services are not allowed on this node")
		return false
	}
	if !seen.Quorum && !s.cfg.Freeze {
		// A peer may be serving by now, and adding the address again would take its clients away.
		s.stopServices(ctx, "quorum is lost")
		return false
	}
	previous := worker{cfg: s.inherited, host: s.host, log: s.log}
	if previous.cfg.Freeze {
		previous.freezeOrThaw(ctx, reactor.Thaw)
	}
	first := slices.IndexFunc(previous.cfg.Start, func(e reactor.Entry) bool {
		return !slices.ContainsFunc(s.cfg.Start, func(o reactor.Entry) bool { return reflect.DeepEqual(e, o) })
	})
	if first >= 0 {
		stale := slices.Clone(previous.cfg.Start[first:])
		slices.Reverse(stale)
		if previous.fenceDuring(ctx, func() { previous.stopEntries(ctx, stale) }) {
			return false
		}
	}
	if ctx.Err() != nil {
		return false
	}
	s.inherited = nil
	return true
}

// stopServices stops the services that were started on this node. No start or stop may be in progress.
func (s *supervisor) stopServices(ctx context.Context, reason string) {
	previous := worker{cfg: s.startedConfig(), host: s.host, log: s.log}
	switch {
	case previous.cfg == nil:
	case s.startedByReactor(ctx):
		s.removeRecord(ctx)
	default:
		s.log.Info("stopping services on this node", "reason", reason)
		if previous.cfg.Freeze {
			previous.freezeOrThaw(ctx, reactor.Thaw) // systemd cannot stop a frozen unit
		}
		previous.fenceDuring(ctx, func() { previous.stop(ctx) })
	}
	if ctx.Err() == nil {
		s.inherited, s.state = nil, s.state.Stopped()
	}
}

// startedByReactor reports whether the services belong to a drbd-reactor target, in which case systemd starts
// and stops them.
func (s *supervisor) startedByReactor(ctx context.Context) bool {
	running, _ := IsRunning(ctx, s.host, s.reactorTarget(), s.cfg.Resource)
	return running
}

func (s *supervisor) reactorTarget() reactor.Entry {
	return reactor.Entry{Unit: "drbd-services@" + s.cfg.Resource + ".target"}
}

// hasUnrecordedServices reports whether services are running without a record. That happens if their file was
// temporarily removed.
func (s *supervisor) hasUnrecordedServices(ctx context.Context) bool {
	foreign, err := IsRunning(ctx, s.host, s.reactorTarget(), s.cfg.Resource)
	if foreign {
		s.log.Warn("services were started by drbd-reactor, which is no longer running; "+
			"stop its target so that the satellite can manage them", "target", s.reactorTarget().Unit)
	}
	unknown := err != nil && !hostio.IsNotInstalled(err)
	if foreign || unknown || s.promotedBySystemd(ctx) {
		return false
	}
	running, err := s.anyRunning(ctx)
	return running && err == nil
}

// promotedBySystemd reports whether drbd-reactor's units may still be starting or stopping. Their target is
// inactive during that time, but the promotion unit starts first and stops last. Resuming services that are
// being stopped would expose a target without its volumes to clients.
func (s *supervisor) promotedBySystemd(ctx context.Context) bool {
	states, err := unitStates(ctx, s.host, "drbd-promote@"+s.cfg.Resource+".service")
	return err != nil || slices.ContainsFunc(states, isActiveState)
}
