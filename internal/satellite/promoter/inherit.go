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
	if s.inherited != nil || s.state.Phase == reactor.Idle || s.state.Phase == reactor.Waiting {
		return s.inherited
	}
	return s.cfg
}

// inherit handles the services that a previous configuration or run of the satellite started, and reports
// whether to resume them.
//
// If an entry was changed or removed, it is stopped together with all entries that follow it, in reverse
// order, because they depend on it. For example, an iSCSI target cannot be changed while it has logical
// units, and its port must be blocked during the change.
func (s *supervisor) inherit(ctx context.Context, seen reactor.Observation) (resume bool) {
	if !seen.Primary || seen.BlockedReason != "" || s.startedByReactor(ctx) {
		s.stopServices(ctx, "the resource is no longer promoted here, or its services are not allowed on this node")
		return false
	}
	if !seen.Quorum && !s.cfg.FreezeOnQuorumLoss {
		// A peer may be serving by now, and adding the address again would take its clients away.
		s.stopServices(ctx, "quorum is lost")
		return false
	}
	previous := worker{cfg: s.inherited, host: s.host, log: s.log}
	if previous.cfg.FreezeOnQuorumLoss {
		previous.freezeOrThaw(ctx, reactor.Thaw)
	}
	firstChanged := slices.IndexFunc(previous.cfg.Start, func(e reactor.Entry) bool {
		return !slices.ContainsFunc(s.cfg.Start, func(o reactor.Entry) bool { return reflect.DeepEqual(e, o) })
	})
	if firstChanged >= 0 {
		stale := slices.Clone(previous.cfg.Start[firstChanged:])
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
	case previous.cfg == nil: // nothing was started
	case s.startedByReactor(ctx):
		s.removeRecord(ctx)
	default:
		s.log.Info("stopping services on this node", "reason", reason)
		if previous.cfg.FreezeOnQuorumLoss {
			previous.freezeOrThaw(ctx, reactor.Thaw) // systemd cannot stop a frozen unit
		}
		previous.fenceDuring(ctx, func() { previous.stop(ctx) })
	}
	if ctx.Err() == nil {
		s.inherited, s.state = nil, s.state.AfterStop()
	}
}

// startedByReactor reports whether the services belong to drbd-reactor's systemd target unit, in which case
// systemd starts and stops them.
func (s *supervisor) startedByReactor(ctx context.Context) bool {
	running, _ := IsRunning(ctx, s.host, s.reactorTargetUnit(), s.cfg.Resource)
	return running || s.takenOverByReactor(ctx)
}

// shouldHandOver reports whether to leave the running services to drbd-reactor. If systemd does not answer in time,
// the satellite keeps them.
func (s *supervisor) shouldHandOver(ctx context.Context, seen reactor.Observation) bool {
	isServing := s.state.Phase == reactor.Active && seen.Primary && seen.Quorum && !seen.Suspended
	if !isServing {
		return false
	}
	timeout := routineQueryTimeout
	if seen.FailedEntry != "" || seen.BlockedReason != "" {
		timeout = finalQueryTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return s.takenOverByReactor(ctx)
}

// takenOverByReactor reports whether a running drbd-reactor has begun to start its units for the resource. On the
// Primary, it does that right after its own start, on top of the services that are running. Stopping them would race
// with those units, which would then offer clients a target whose volumes are gone.
func (s *supervisor) takenOverByReactor(ctx context.Context) bool {
	units := []string{reactorUnit}
	// With the shell runner, drbd-reactor runs the commands itself and has no units for the resource.
	usesShell := slices.ContainsFunc(s.cfg.Start, func(e reactor.Entry) bool { return e.Script != "" })
	if !usesShell {
		units = append(units, s.reactorPromoteUnit())
	}
	for _, unit := range units {
		states, err := unitStates(ctx, s.host, unit)
		if err != nil || !slices.ContainsFunc(states, isActiveState) {
			return false
		}
	}
	return true
}

func (s *supervisor) reactorPromoteUnit() string {
	return "drbd-promote@" + s.cfg.Resource + ".service"
}

func (s *supervisor) reactorTargetUnit() reactor.Entry {
	return reactor.Entry{Unit: "drbd-services@" + s.cfg.Resource + ".target"}
}

// hasUnrecordedServices reports whether services are running although there is no record of their start (see
// recordPrefix). That happens if their configuration file was temporarily removed.
func (s *supervisor) hasUnrecordedServices(ctx context.Context) bool {
	startedByReactor, err := IsRunning(ctx, s.host, s.reactorTargetUnit(), s.cfg.Resource)
	if startedByReactor {
		s.log.Warn("services were started by drbd-reactor, which is no longer running; "+
			"stop their systemd target unit so that the satellite can manage them", "target",
			s.reactorTargetUnit().Unit)
	}
	unknown := err != nil && !hostio.IsNotInstalled(err)
	if startedByReactor || unknown || s.promotedBySystemd(ctx) {
		return false
	}
	running, err := s.anyRunning(ctx)
	return running && err == nil
}

// promotedBySystemd reports whether drbd-reactor's units may still be starting or stopping. The systemd
// target unit is inactive during that time, so this checks the drbd-promote unit, which starts first and
// stops last. Resuming services that are being stopped could offer clients a gateway target that has no
// volumes.
func (s *supervisor) promotedBySystemd(ctx context.Context) bool {
	states, err := unitStates(ctx, s.host, s.reactorPromoteUnit())
	return err != nil || slices.ContainsFunc(states, isActiveState)
}
