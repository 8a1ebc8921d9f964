package tend

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/holdfast-storage/holdfast/internal/promote"
	"github.com/holdfast-storage/holdfast/internal/run"
)

// Pauses of a keeper.
const (
	// monitorEvery is how often running services are asked whether they still run.
	monitorEvery = 15 * time.Second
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
	state promote.State
	// barred says why the services must not run here now.
	barred func(resource string) string
	node   func(context.Context) string
	// held tells whether the satellite itself brings the resource up.
	held func(resource string) bool
	// inherits tells that the keeper of the former configuration has promoted the resource: it is ours
	// even where no entry runs.
	inherits bool
	// wake holds a token while there may be news.
	wake chan struct{}
	// ended gets the outcome of the start or stop that is under way, which cancel breaks off.
	ended  chan promote.Outcome
	cancel context.CancelFunc
	// asked is when the services were last asked whether they run.
	asked time.Time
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
	inherits := k.inherits
	k.inherits = false
	if k.state.Phase == promote.Standby && seen.Primary && (inherits || seen.Barred == "" && k.left(ctx)) {
		k.state = promote.Resume(seen)
		k.begin(ctx, true)
		return monitorEvery
	}
	next, do := k.state.Next(k.cfg, seen, time.Now())
	if next.Phase != k.state.Phase {
		k.log.Debug("phase of the services", "from", k.state.Phase, "to", next.Phase)
	}
	if k.state.Phase == promote.Frozen && do == promote.Stop {
		k.hold(ctx, promote.Thaw) // systemd does not stop what is frozen
	}
	k.state = next
	k.act(ctx, do)
	if k.state.Phase == promote.Waiting {
		return time.Until(k.state.Due(k.cfg, seen))
	}
	return monitorEvery
}

// left tells whether an earlier run of the satellite has left services running. Those that
// belong to a target of drbd-reactor are systemd's to start and stop.
func (k *keeper) left(ctx context.Context) bool {
	target := "drbd-services@" + k.cfg.Resource + ".target"
	foreign, err := Runs(ctx, k.host, promote.Entry{Unit: target}, k.cfg.Resource)
	if foreign {
		k.log.Warn("services were started by drbd-reactor, which does not run any more; stop its target so that they can be tended", "target", target)
	}
	if foreign || err != nil && !run.NotInstalled(err) {
		return false
	}
	running, err := k.anyRuns(ctx)
	return running && err == nil
}

func (k *keeper) see(ctx context.Context) (promote.Seen, error) {
	seen, known, err := look(ctx, k.host, k.cfg.Resource)
	if err != nil {
		return seen, err
	}
	if !known && k.cfg.Adjust && !k.held(k.cfg.Resource) && k.state.Phase == promote.Standby {
		if _, err := run.Must(ctx, k.host, run.Command("drbdadm", "adjust", k.cfg.Resource)); err != nil {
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
	if k.state.Phase == promote.Active && time.Since(k.asked) >= monitorEvery {
		seen.Broken = k.broken(ctx)
		k.asked = time.Now()
	}
	return seen, err
}

// act does what was decided; starts and stops go on in the background.
func (k *keeper) act(ctx context.Context, do promote.Do) {
	switch do {
	case promote.Start:
		k.begin(ctx, false)
	case promote.Stop:
		k.log.Info("services leave this node", "why", k.state.Why)
		if k.cancel != nil {
			k.cancel()
			<-k.ended
		}
		ctx, k.cancel = context.WithCancel(ctx)
		go func() { k.worker.stop(ctx); k.ended <- promote.Done }()
	case promote.Freeze, promote.Thaw:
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
	case o := <-k.ended:
		k.cancel()
		k.cancel = nil
		k.asked = time.Now()
		if k.state.Phase == promote.Stopping {
			k.state = k.state.Stopped()
			return
		}
		k.state = k.state.Started(o, time.Now())
	}
}

// leave stops the services for good, after run has ended.
func (k *keeper) leave() {
	switch k.state.Phase {
	case promote.Standby, promote.Waiting, "":
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), exitLimit)
	defer cancel()
	k.log.Info("services leave this node", "why", "the satellite ends, or the file that asks for them is gone")
	if k.state.Phase == promote.Frozen {
		k.hold(ctx, promote.Thaw)
	}
	k.worker.stop(ctx)
}
