package promoter

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// Pauses of a keeper.
const (
	// monitorEvery is how often running services are asked whether they still run.
	monitorEvery = 15 * time.Second
	// monitorFirst is the first pause after a start; it doubles up to monitorEvery. Asking notes who is
	// connected, so that the next node can wake these clients, and they all connect just after a start.
	monitorFirst = 2 * time.Second
	// retry follows something that could not be found out or done.
	retry = 5 * time.Second
	// gather collects news of DRBD, which come in bursts.
	gather = 50 * time.Millisecond
	// exitLimit bounds the stop of services when the satellite ends.
	exitLimit = 50 * time.Second
)

// keeper tends the services of one resource on this node.
type keeper struct {
	worker
	state reactor.State
	// barred says why the services must not run here now.
	barred func(resource string) string
	node   func(context.Context) string
	// held tells whether the satellite itself brings the resource up.
	held func(resource string) bool
	// inherited is the configuration with which a former keeper or run of the satellite has started
	// services; nil once they are stopped or resumed.
	inherited *reactor.Service
	// wake holds a token while there may be news.
	wake chan struct{}
	// ended gets the outcome of the start or stop that is under way, which cancel breaks off.
	ended  chan reactor.Outcome
	cancel context.CancelFunc
	// due is when the services are asked next whether they run, pause the time before that.
	due   time.Time
	pause time.Duration
	// monitored gets the answer while they are being asked, which endMonitor breaks off; dead is the
	// service that the answer has named.
	monitored  chan string
	endMonitor context.CancelFunc
	dead       string
}

func (k *keeper) news() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// run tends the services until the context ends. Those that run then stay.
func (k *keeper) run(ctx context.Context) {
	for ctx.Err() == nil {
		k.wait(ctx, k.turn(ctx))
	}
	if k.cancel != nil {
		k.cancel()
		<-k.ended
	}
}

// turn looks, decides and acts once; it answers after which time to look again.
func (k *keeper) turn(ctx context.Context) time.Duration {
	seen, err := k.see(ctx)
	if err != nil {
		if ctx.Err() == nil {
			k.log.Warn("the state of the resource is not known", "err", err)
		}
		return retry
	}
	if k.fenceIfSuspended(ctx, seen) {
		seen.Barred = cmp.Or(seen.Barred, "the quorum or the access to up-to-date data is lost")
	}
	inherits := k.inherited != nil
	if inherits && !k.inherit(ctx, seen) {
		return 0
	}
	if inherits || k.state.Phase == reactor.Standby && seen.Primary && seen.Barred == "" && k.unrecorded(ctx) {
		k.state = reactor.Resume(seen)
		k.begin(ctx, true)
		return monitorEvery
	}
	next, do := k.state.Next(k.cfg, seen, time.Now())
	if next.Phase != k.state.Phase {
		k.log.Debug("phase of the services", "from", k.state.Phase, "to", next.Phase)
	}
	if k.state.Phase == reactor.Frozen && do == reactor.Stop {
		k.hold(ctx, reactor.Thaw) // systemd does not stop what is frozen
	}
	k.state = next
	k.monitor(ctx)
	k.act(ctx, do)
	if k.state.Phase == reactor.Waiting {
		return time.Until(k.state.Due(k.cfg, seen))
	}
	if k.state.Phase == reactor.Active && k.monitored == nil {
		return time.Until(k.due)
	}
	return monitorEvery
}

func (k *keeper) see(ctx context.Context) (reactor.Seen, error) {
	seen, known, err := look(ctx, k.host, k.cfg.Resource)
	if err != nil {
		return seen, err
	}
	if !known && k.cfg.Adjust && !k.held(k.cfg.Resource) && k.state.Phase == reactor.Standby {
		if _, err := hostio.Must(ctx, k.host, hostio.Command("drbdadm", "adjust", k.cfg.Resource)); err != nil {
			return seen, err
		}
		seen, _, err = look(ctx, k.host, k.cfg.Resource)
	}
	seen.Node, seen.Barred = k.node(ctx), k.barred(k.cfg.Resource)
	if !seen.Primary {
		// A file goes on all nodes at once: the node that notices last must not take the services over.
		if _, err := k.host.ReadFile(ctx, k.cfg.Path); errors.Is(err, fs.ErrNotExist) {
			seen.Barred = "their file is gone"
		}
	}
	seen.Broken, k.dead = k.dead, ""
	return seen, err
}

// monitor asks in the background whether the services run: an agent that hangs must not hide
// the loss of quorum.
func (k *keeper) monitor(ctx context.Context) {
	switch {
	case k.state.Phase != reactor.Active && k.monitored != nil:
		k.endMonitor()
		k.monitored = nil
	case k.state.Phase == reactor.Active && k.monitored == nil && !time.Now().Before(k.due):
		answer := make(chan string, 1)
		ctx, k.endMonitor = context.WithCancel(ctx)
		k.monitored = answer
		go func() { answer <- k.broken(ctx) }()
	}
}

func (k *keeper) askIn(pause time.Duration) {
	k.pause = max(pause, monitorFirst)
	k.due = time.Now().Add(k.pause)
}

// act does what was decided; starts and stops go on in the background.
func (k *keeper) act(ctx context.Context, do reactor.Do) {
	switch do {
	case reactor.Start:
		k.begin(ctx, false)
	case reactor.Stop:
		k.log.Info("services leave this node", "why", k.state.Why)
		if k.cancel != nil {
			k.cancel()
			<-k.ended
		}
		ctx, k.cancel = context.WithCancel(ctx)
		go func() { k.worker.stop(ctx); k.ended <- reactor.Done }()
	case reactor.Freeze, reactor.Thaw:
		k.log.Warn("quorum of the resource has changed: " + string(do) + " the services")
		k.hold(ctx, do)
	}
}

// begin starts the services in the background; some may run already where they are resumed.
func (k *keeper) begin(ctx context.Context, resumed bool) {
	ctx, k.cancel = context.WithCancel(ctx)
	go func() { k.ended <- k.worker.start(ctx, resumed) }()
}

// wait waits for news, for the end of what is under way, or for a time.
func (k *keeper) wait(ctx context.Context, limit time.Duration) {
	t := time.NewTimer(max(limit, 0))
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	case <-k.wake:
		rest(ctx, gather)
	case k.dead = <-k.monitored:
		k.endMonitor()
		k.monitored = nil
		k.askIn(min(2*k.pause, monitorEvery))
	case o := <-k.ended:
		k.cancel()
		k.cancel = nil
		if ctx.Err() != nil {
			return // it was broken off, and the phase says what is left to do
		}
		k.askIn(monitorFirst)
		if k.state.Phase == reactor.Stopping {
			k.state = k.state.Stopped()
			return
		}
		k.state = k.state.Started(o, time.Now())
	}
}
