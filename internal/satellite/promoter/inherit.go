package promoter

import (
	"context"
	"reflect"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// started is the configuration of the services that may run on this node, after run has ended;
// nil for none.
func (k *keeper) started() *reactor.Service {
	if k.inherited != nil || k.state.Phase == reactor.Standby || k.state.Phase == reactor.Waiting {
		return k.inherited
	}
	return k.cfg
}

// inherit deals with the services of a former configuration or run of the satellite, and tells
// whether to resume them. A changed or removed entry is stopped after all entries behind it, which
// depend on it: a target cannot change below its units, and clients have to be kept off meanwhile.
func (k *keeper) inherit(ctx context.Context, seen reactor.Seen) (resume bool) {
	if !seen.Primary || seen.Barred != "" || k.reactorStarted(ctx) {
		k.leave(ctx, "the resource is not promoted here any more, or they are kept off this node")
		return false
	}
	if !seen.Quorum && !k.cfg.Freeze {
		// Peers may serve by now: an address that is started again would take their clients.
		k.leave(ctx, "the quorum is lost")
		return false
	}
	former := worker{cfg: k.inherited, host: k.host, log: k.log}
	if former.cfg.Freeze {
		former.hold(ctx, reactor.Thaw)
	}
	first := slices.IndexFunc(former.cfg.Start, func(e reactor.Entry) bool {
		return !slices.ContainsFunc(k.cfg.Start, func(o reactor.Entry) bool { return reflect.DeepEqual(e, o) })
	})
	if first >= 0 {
		stale := slices.Clone(former.cfg.Start[first:])
		slices.Reverse(stale)
		if former.fenceDuring(ctx, func() { former.stopEntries(ctx, stale) }) {
			return false
		}
	}
	if ctx.Err() != nil {
		return false
	}
	k.inherited = nil
	return true
}

// leave stops what was started on this node. No start or stop may be under way.
func (k *keeper) leave(ctx context.Context, why string) {
	former := worker{cfg: k.started(), host: k.host, log: k.log}
	switch {
	case former.cfg == nil:
	case k.reactorStarted(ctx):
		k.forget(ctx)
	default:
		k.log.Info("services leave this node", "why", why)
		if former.cfg.Freeze {
			former.hold(ctx, reactor.Thaw) // systemd does not stop what is frozen
		}
		former.fenceDuring(ctx, func() { former.stop(ctx) })
	}
	if ctx.Err() == nil {
		k.inherited, k.state = nil, k.state.Stopped()
	}
}

// reactorStarted tells whether the services belong to a target of drbd-reactor, and so are systemd's
// to start and stop.
func (k *keeper) reactorStarted(ctx context.Context) bool {
	on, _ := Runs(ctx, k.host, k.reactorTarget(), k.cfg.Resource)
	return on
}

func (k *keeper) reactorTarget() reactor.Entry {
	return reactor.Entry{Unit: "drbd-services@" + k.cfg.Resource + ".target"}
}

// unrecorded tells whether services run without a record, as they do when their file was away.
func (k *keeper) unrecorded(ctx context.Context) bool {
	foreign, err := Runs(ctx, k.host, k.reactorTarget(), k.cfg.Resource)
	if foreign {
		k.log.Warn("services were started by drbd-reactor, which does not run any more; stop its target so that they can be tended", "target", k.reactorTarget().Unit)
	}
	if foreign || err != nil && !hostio.NotInstalled(err) || k.promotedBySystemd(ctx) {
		return false
	}
	running, err := k.anyRuns(ctx)
	return running && err == nil
}

// promotedBySystemd tells whether drbd-reactor's units may still be on their way up or down. Their
// target is inactive meanwhile; the promotion is first to start and last to stop. To resume services
// that are being stopped would let clients in to a target without its volumes.
func (k *keeper) promotedBySystemd(ctx context.Context) bool {
	states, err := unitStates(ctx, k.host, "drbd-promote@"+k.cfg.Resource+".service")
	return err != nil || slices.ContainsFunc(states, alive)
}
