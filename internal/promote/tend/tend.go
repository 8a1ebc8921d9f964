// Package tend runs services on the node where their replicated resource is promoted, as
// the configuration files of drbd-reactor ask for it. Package promote decides, this one
// looks and acts.
//
// Invariant: where drbd-reactor itself works on the node nothing is started. What cannot
// be found out changes nothing: services that run go on.
package tend

import (
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/promote"
	"github.com/holdfast-storage/holdfast/internal/promote/snippet"
	"github.com/holdfast-storage/holdfast/internal/run"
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
	Host run.Host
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
}

// Run tends all services that the node's files ask for, until the context ends.
func Run(ctx context.Context, cfg Config) {
	t := &tender{cfg: cfg, files: files{host: cfg.Host, log: cfg.Log}, keepers: map[string]*running{}}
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
		case !still:
			t.finish(k, k.cfg.StopWhenGone)
		case !reflect.DeepEqual(now, *k.cfg):
			t.exchange(ctx, k, now)
		case changed:
			k.news()
		}
	}
	for name, s := range wanted {
		if t.keepers[name] == nil {
			t.begin(ctx, s, false)
		}
	}
	return nil
}

func (t *tender) begin(ctx context.Context, s promote.Service, inherits bool) {
	log := t.cfg.Log.With("resource", s.Resource)
	k := &running{over: make(chan struct{}), keeper: &keeper{worker: worker{cfg: &s, host: t.cfg.Host, log: log}, state: promote.State{Phase: promote.Standby},
		inherits: inherits, barred: t.barred, node: t.cfg.Node, held: t.cfg.Held, wake: make(chan struct{}, 1), ended: make(chan promote.Outcome, 1)}}
	ctx, k.end = context.WithCancel(ctx)
	t.mu.Lock()
	t.keepers[s.Resource] = k
	t.mu.Unlock()
	t.wg.Go(func() {
		defer close(k.over)
		k.run(ctx)
	})
}

// finish ends a keeper, and its services where that is wanted.
func (t *tender) finish(k *running, stop bool) {
	k.end()
	<-k.over
	if stop || k.state.Phase == promote.Stopping {
		k.leave()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.keepers, k.cfg.Resource)
}

// exchange goes on with a changed configuration. New entries are started beside the running entries.
// A changed or removed entry is stopped after all entries behind it, which depend on it: a target
// cannot change below its units, and clients have to be kept off meanwhile.
func (t *tender) exchange(ctx context.Context, k *running, s promote.Service) {
	t.finish(k, false)
	serving := k.state.Phase == promote.Active || k.state.Phase == promote.Starting
	first := slices.IndexFunc(k.cfg.Start, func(e promote.Entry) bool {
		return !slices.ContainsFunc(s.Start, func(o promote.Entry) bool { return reflect.DeepEqual(e, o) })
	})
	if serving && first >= 0 {
		stale := slices.Clone(k.cfg.Start[first:])
		slices.Reverse(stale)
		k.stopEntries(ctx, stale)
	}
	t.begin(ctx, s, serving || k.inherits)
}

// endAll ends when the satellite does. Services stay unless their file says otherwise or
// the machine goes down, where they have to be stopped in order.
func (t *tender) endAll() {
	if len(t.keepers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), retry)
	defer cancel()
	r, err := t.cfg.Host.Run(ctx, run.Command("systemctl", "is-system-running"))
	down := err == nil && strings.TrimSpace(string(r.Stdout)) == "stopping"
	var wg sync.WaitGroup
	for _, k := range slices.Collect(maps.Values(t.keepers)) { // finish takes them out of the map
		wg.Go(func() { t.finish(k, down || k.cfg.StopOnExit) })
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
	s, ok := t.cfg.Host.(run.Streamer)
	if !ok {
		return // they look from time to time
	}
	for ctx.Err() == nil {
		err := s.Stream(ctx, run.Command("drbdsetup", "events2", "--statistics"), t.tell)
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
