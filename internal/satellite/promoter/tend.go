// Package promoter runs services on the node where their replicated resource is promoted, as
// the configuration files of drbd-reactor ask for it. Package promote decides, this one
// looks and acts.
//
// Invariant: where drbd-reactor itself works on the node nothing is started. What cannot
// be found out changes nothing: services that run go on.
package promoter

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// Pauses of the tender.
const (
	// readEvery is how often the files are looked at.
	readEvery = 2 * time.Second
	// reactorEvery is how often drbd-reactor is looked for.
	reactorEvery = 10 * time.Second
)

// Config is what the tender needs.
type Config struct {
	Host hostio.Host
	Log  *slog.Logger
	// Node gives the node's own name, as lists of preferred nodes have it.
	Node func(context.Context) string
	// Held tells whether the satellite itself brings a resource up.
	Held func(resource string) bool
	// Export is told again and again where the files ask for metrics to be served; it may be nil.
	Export func([]snippet.Exporter)
}

type tender struct {
	cfg   Config
	files files
	wg    sync.WaitGroup

	mu      sync.Mutex
	keepers map[string]*running
	evicted []string
	// reactor tells whether drbd-reactor works here, as of the time looked.
	reactor bool
	looked  time.Time
}

// running is a keeper at work.
type running struct {
	*keeper
	end  context.CancelFunc
	over chan struct{}
	task task
}

// task is what a keeper is there for. The keepers of a resource follow each other in the background,
// so that a slow service delays no other resource.
type task int

const (
	// remembering stands for an earlier run of the satellite, and does nothing.
	remembering task = iota
	// tending follows a file.
	tending
	// clearing deals with the services of a file that is gone.
	clearing
)

// Run tends all services that the node's files ask for, until the context ends.
func Run(ctx context.Context, cfg Config) {
	t := &tender{cfg: cfg, files: files{host: cfg.Host, log: cfg.Log}, keepers: map[string]*running{}}
	t.remember(ctx)
	following := false
	for ctx.Err() == nil {
		if err := t.look(ctx); err != nil && ctx.Err() == nil {
			cfg.Log.Warn("what services are wanted is not known", "err", err)
		}
		if !following && len(t.keepers) > 0 {
			following = true
			t.wg.Go(func() { t.follow(ctx) })
		}
		rest(ctx, readEvery)
	}
	t.endAll()
	t.wg.Wait()
}

// remember takes up the services that an earlier run of the satellite has started.
func (t *tender) remember(ctx context.Context) {
	started, err := recorded(ctx, t.cfg.Host, t.cfg.Log)
	if err != nil {
		t.cfg.Log.Warn("what services were started is not known", "err", err)
	}
	t.files.assume(started)
	for _, s := range started {
		t.begin(ctx, s, remembering)
	}
}

// look compares what the files ask for with what is tended.
func (t *tender) look(ctx context.Context) error {
	// In this order: whoever moves a file away may stop keeping its services off right after.
	off, err := evicted(ctx, t.cfg.Host)
	if err != nil {
		return err
	}
	wanted, err := t.files.services(ctx)
	if err != nil {
		return err
	}
	exporters := t.files.exporters()
	if len(wanted)+len(exporters) > 0 && time.Since(t.looked) >= reactorEvery {
		reactor, err := ReactorWorks(ctx, t.cfg.Host)
		if err != nil {
			return err
		}
		if reactor && !t.reactor {
			t.cfg.Log.Info("drbd-reactor works on this node; its services are left to it")
		}
		t.mu.Lock()
		t.reactor, t.looked = reactor, time.Now()
		t.mu.Unlock()
	}
	if t.reactor {
		exporters = nil
	}
	if t.cfg.Export != nil {
		t.cfg.Export(exporters)
	}
	t.mu.Lock()
	changed := !slices.Equal(off, t.evicted)
	t.evicted = off
	t.mu.Unlock()
	for name, k := range t.keepers {
		switch now, still := wanted[name]; {
		case !still && k.task != clearing:
			t.begin(ctx, *k.cfg, clearing)
		case !still:
			t.drop(k)
		case k.task != tending || !reflect.DeepEqual(now, *k.cfg):
			t.begin(ctx, now, tending)
		case changed:
			k.news()
		}
	}
	for name, s := range wanted {
		if t.keepers[name] == nil {
			t.begin(ctx, s, tending)
		}
	}
	return nil
}

// begin starts a keeper in the place of the resource's former keeper.
func (t *tender) begin(ctx context.Context, s reactor.Service, do task) {
	log := t.cfg.Log.With("resource", s.Resource)
	k := &running{over: make(chan struct{}), task: do, keeper: &keeper{worker: worker{cfg: &s, host: t.cfg.Host, log: log}, state: reactor.State{Phase: reactor.Standby},
		barred: t.barred, node: t.cfg.Node, held: t.cfg.Held, wake: make(chan struct{}, 1), ended: make(chan reactor.Outcome, 1)}}
	ctx, k.end = context.WithCancel(ctx)
	t.mu.Lock()
	former := t.keepers[s.Resource]
	t.keepers[s.Resource] = k
	t.mu.Unlock()
	t.wg.Go(func() {
		defer close(k.over)
		defer k.end()
		if former != nil {
			former.end()
			<-former.over
			k.inherited = former.started()
		}
		switch {
		case do == remembering:
			k.inherited = &s
		case do == tending:
			k.run(ctx)
		case s.StopWhenGone || former.state.Phase == reactor.Stopping:
			k.leave(ctx, "the file that asks for them is gone")
		default:
			k.forget(ctx)
		}
	})
}

// drop forgets a keeper that has ended.
func (t *tender) drop(k *running) {
	select {
	case <-k.over:
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.keepers, k.cfg.Resource)
	default:
	}
}

// endAll ends when the satellite does. Services stay unless their file says otherwise or
// the machine goes down, where they have to be stopped in order.
func (t *tender) endAll() {
	if len(t.keepers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), retry)
	defer cancel()
	r, err := t.cfg.Host.Run(ctx, hostio.Command("systemctl", "is-system-running"))
	down := err == nil && strings.TrimSpace(string(r.Stdout)) == "stopping"
	var wg sync.WaitGroup
	for _, k := range t.keepers {
		wg.Go(func() {
			<-k.over
			if down || k.cfg.StopOnExit || k.state.Phase == reactor.Stopping || k.task == clearing && k.cfg.StopWhenGone {
				ctx, cancel := context.WithTimeout(context.Background(), exitLimit)
				defer cancel()
				k.leave(ctx, "the satellite ends")
			}
		})
	}
	wg.Wait()
}

// barred says why a resource's services must not run here; empty for nothing.
func (t *tender) barred(resource string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.reactor:
		return "drbd-reactor works on this node"
	case slices.Contains(t.evicted, resource):
		return "they were evicted"
	}
	return ""
}

// follow wakes keepers when DRBD has news of their resource.
func (t *tender) follow(ctx context.Context) {
	s, ok := t.cfg.Host.(hostio.Streamer)
	if !ok {
		return // they look from time to time
	}
	for ctx.Err() == nil {
		err := s.Stream(ctx, hostio.Command("drbdsetup", "events2", "--statistics"), t.tell)
		t.cfg.Log.Debug("news of DRBD are lost; listening again", "err", err)
		rest(ctx, retry)
	}
}

func (t *tender) tell(line string) {
	for w := range strings.FieldsSeq(line) {
		if name, ok := strings.CutPrefix(w, "name:"); ok {
			t.mu.Lock()
			k := t.keepers[name]
			t.mu.Unlock()
			if k != nil {
				k.news()
			}
			return
		}
	}
}
