package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

const (
	// shortFault is the maximum duration of a fault that ends at a random moment.
	shortFault = 4 * time.Second
	// longFault outlasts the controller's periodic background work.
	longFault = 15 * time.Second
)

// injector injects one fault at a time. An evacuation is scheduled like a fault, because it affects the
// resources of all workers.
type injector struct {
	*run
	random *rand.Rand
	deck   deck[Fault]
	// turn is held while a fault is active or about to be injected.
	turn sync.Mutex
	// interrupted is set once an operation has been interrupted in this round.
	interrupted atomic.Bool

	stateMu sync.Mutex
	// healed is closed when no fault is active.
	healed chan struct{}
	// poolFilled is when a PoolFull fault was last injected.
	poolFilled time.Time
}

func newInjector(r *run, random *rand.Rand) *injector {
	in := &injector{run: r, random: random, healed: make(chan struct{})}
	close(in.healed)
	return in
}

// injectUntil injects faults until end, with pauses in which retried operations can succeed.
func (in *injector) injectUntil(ctx context.Context, end time.Time) error {
	all := append(slices.Clone(in.Faults), Fault{Name: "evacuation", Nodes: in.Nodes, Inject: in.evacuate})
	in.interrupted.Store(false)
	for {
		pause := in.Timeout/60 + time.Duration(in.random.Int64N(int64(in.Timeout/30)))
		if err := sleep(ctx, pause); err != nil || !time.Now().Before(end) {
			return err
		}
		fault, node, duration := in.deck.deal(in.random, all), "", longFault
		if len(fault.Nodes) > 0 {
			node = pick(in.random, fault.Nodes)
		}
		if in.random.IntN(4) > 0 {
			duration = time.Duration(in.random.Int64N(int64(shortFault)))
		}
		in.turn.Lock()
		err := in.inject(ctx, fault, node, duration)
		in.turn.Unlock()
		if err != nil {
			return err
		}
	}
}

// interrupt starts an operation while no fault is active, and takes a node's satellite offline as soon
// as the operation is accepted. Random faults rarely hit that moment and last that long.
func (in *injector) interrupt(
	ctx context.Context, random *rand.Rand, node string, start func() error,
) (refused, err error) {
	in.turn.Lock()
	defer in.turn.Unlock()
	if refused = start(); refused != nil {
		return refused, nil
	}
	faults := slices.DeleteFunc(slices.Clone(in.Faults), func(f Fault) bool { return f.Effect != SatelliteOffline })
	in.count("interrupted rollbacks", 1)
	return nil, in.inject(ctx, pick(random, faults), node, longFault)
}

func (in *injector) inject(ctx context.Context, f Fault, node string, duration time.Duration) error {
	if err := in.during(ctx, f, node, func() error { return in.hold(ctx, f, node, duration) }); err != nil {
		return newViolation("fault %q on %q: %w", f.Name, node, err)
	}
	return nil
}

// during runs body while a fault is active, and then waits until all satellites are online again.
func (in *injector) during(ctx context.Context, f Fault, node string, body func() error) error {
	healed := make(chan struct{})
	in.stateMu.Lock()
	in.healed = healed
	if f.Effect == PoolFull {
		in.poolFilled = time.Now()
	}
	in.stateMu.Unlock()
	defer close(healed)

	in.logf("FAULT %s %s", f.Name, node)
	heal, err := f.Inject(ctx, node)
	if err != nil {
		return err
	}
	in.count("fault: "+f.Name, 1)
	if err := body(); err != nil {
		// The fault stays, so that the testbed can show the state in which the violation occurred.
		return err
	}
	if err := heal(ctx); err != nil {
		return fmt.Errorf("heal: %w", err)
	}
	err = in.await(ctx, "all nodes online after the fault", in.allOnline)
	in.logf("HEALED %s %s", f.Name, node)
	return err
}

// hold keeps a fault active. A long one must show in the status.
func (in *injector) hold(ctx context.Context, f Fault, node string, duration time.Duration) error {
	end := time.Now().Add(duration)
	if f.Effect != NoAlert && duration == longFault {
		if err := in.awaitAlert(ctx, f.Effect, node); err != nil {
			return err
		}
	}
	return sleep(ctx, time.Until(end))
}

func (r *run) awaitAlert(ctx context.Context, effect Effect, node string) error {
	kinds := []string{v1.AlertNode}
	if effect == PoolFull {
		kinds = []string{v1.AlertSpace, v1.AlertPool}
	}
	r.count("check: alert during a fault", 1)
	return r.await(ctx, "an alert for the fault", func(ctx context.Context) error {
		status, err := r.API.Status(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(status.Alerts, func(n v1.Alert) bool {
			return n.Node == node && slices.Contains(kinds, n.Kind)
		}) {
			return fmt.Errorf("the alerts are %+v", status.Alerts)
		}
		return nil
	})
}

// awaitHealed waits for the end of the fault that is active now, if any. A request with an
// unknown outcome can be read back only then, because a stalled component may still apply it.
func (in *injector) awaitHealed(ctx context.Context) error {
	in.stateMu.Lock()
	healed := in.healed
	in.stateMu.Unlock()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-healed:
		return sleep(ctx, in.interval()*3)
	}
}

// hadFullPoolSince reports whether the controller may have seen a full pool after a time. It learns of the end of that
// fault only from the next scan.
func (in *injector) hadFullPoolSince(t time.Time) bool {
	in.stateMu.Lock()
	defer in.stateMu.Unlock()
	return t.Before(in.poolFilled.Add(2 * in.Timeout))
}

func (r *run) allOnline(ctx context.Context) error {
	status, err := r.API.Status(ctx)
	if err == nil && status.Nodes.Online != len(r.Nodes) {
		return fmt.Errorf("%d of %d nodes are online", status.Nodes.Online, len(r.Nodes))
	}
	return err
}

// evacuate moves the replicas off a node. Volumes without DRBD cannot move, and must be named
// in an alert instead.
func (in *injector) evacuate(ctx context.Context, node string) (func(context.Context) error, error) {
	err := in.await(ctx, "start the evacuation", func(ctx context.Context) error {
		_, err := in.API.Nodes.Evacuate(ctx, node, v1.NodeEvacuate{}, client.Wait(false))
		return err
	})
	if err != nil {
		return nil, err
	}
	restore := func(ctx context.Context) error {
		return in.await(ctx, "restore the evacuated node", func(ctx context.Context) error {
			_, err := in.API.Nodes.Restore(ctx, node, v1.NodeRestore{}, client.Wait(false))
			return err
		})
	}
	return restore, in.await(ctx, "an empty node, or an alert", func(ctx context.Context) error {
		left, err := in.API.Resources.View(ctx, client.Filter("nodes", node))
		if err != nil || len(left) == 0 {
			return err
		}
		status, err := in.API.Status(ctx)
		if !in.Replicated && slices.ContainsFunc(status.Alerts, func(n v1.Alert) bool { return n.Node == node }) {
			return nil
		}
		return errors.Join(err, fmt.Errorf("%s is still there, and the alerts are %+v", left[0].Name, status.Alerts))
	})
}
