// Package promoter runs services on the node on which their DRBD resource is Primary, as configured in
// drbd-reactor's configuration files. Package reactor makes the decisions; this package observes the state
// and carries them out.
//
// Invariants: nothing is promoted on a node on which drbd-reactor itself is active. If the state cannot be
// determined, nothing is changed and running services keep running.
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

// Polling intervals of the manager.
const (
	// configPollInterval is the interval at which the configuration files are read.
	configPollInterval = 2 * time.Second
	// reactorPollInterval is the interval at which the manager checks for drbd-reactor.
	reactorPollInterval = 10 * time.Second
)

// Config configures the promoter.
type Config struct {
	Host hostio.Host
	Log  *slog.Logger
	// Node returns the local node's name as it appears in preferred-nodes lists.
	Node func(context.Context) string
	// IsManaged reports whether the satellite itself brings a resource up.
	IsManaged func(resource string) bool
	// Targets keeps gateway targets from being started with outdated files.
	Targets *Confirmation
	// SetExporters, if not nil, is called after every poll with the metrics exporters that the files
	// configure.
	SetExporters func([]snippet.Exporter)
}

type manager struct {
	cfg       Config
	loader    configLoader
	wg        sync.WaitGroup
	startedAt time.Time

	mu          sync.Mutex
	supervisors map[string]*activeSupervisor
	evicted     []string
	// reactorActive is whether drbd-reactor was active on this node at reactorCheckedAt.
	reactorActive    bool
	reactorCheckedAt time.Time
}

// activeSupervisor is a supervisor together with the goroutine that runs it.
type activeSupervisor struct {
	*supervisor
	terminate context.CancelFunc
	done      chan struct{}
	task      task
}

// task is the purpose of a supervisor. The supervisors of a resource replace each other in the background, so
// that a slow service does not delay other resources.
type task int

const (
	// taskPlaceholder represents an earlier run of the satellite and does nothing.
	taskPlaceholder task = iota
	// taskSupervise manages the services of a configuration file.
	taskSupervise
	// taskCleanUp handles the services of a configuration file that was removed.
	taskCleanUp
)

// Run manages all services that the node's files configure, until the context is canceled.
func Run(ctx context.Context, cfg Config) {
	m := &manager{
		cfg:         cfg,
		loader:      configLoader{host: cfg.Host, log: cfg.Log},
		startedAt:   time.Now(),
		supervisors: map[string]*activeSupervisor{},
	}
	m.loadRecords(ctx)
	watching := false
	for ctx.Err() == nil {
		if err := m.reconcile(ctx); err != nil && ctx.Err() == nil {
			cfg.Log.Warn("cannot determine the configured services", "err", err)
		}
		if !watching && len(m.supervisors) > 0 {
			watching = true
			m.wg.Go(func() { m.watchEvents(ctx) })
		}
		sleep(ctx, configPollInterval)
	}
	m.shutdown()
	m.wg.Wait()
}

// loadRecords takes over the services that an earlier run of the satellite started.
func (m *manager) loadRecords(ctx context.Context) {
	started, err := readRecords(ctx, m.cfg.Host)
	if err != nil {
		m.cfg.Log.Warn("cannot determine the previously started services", "err", err)
	}
	m.loader.seed(started)
	for _, s := range started {
		m.startSupervisor(ctx, s, taskPlaceholder)
	}
}

// reconcile updates the supervisors to match the configuration files.
func (m *manager) reconcile(ctx context.Context) error {
	// Read the eviction markers first, because a client may remove a marker right after it has disabled the
	// file.
	evicted, err := evictedResources(ctx, m.cfg.Host)
	if err != nil {
		return err
	}
	isConfirmed := m.cfg.Targets.current(time.Since(m.startedAt)) // it applies only to files that are read afterward
	configured, err := m.loader.services(ctx)
	if err != nil {
		return err
	}
	exporters := m.loader.exporters()
	if len(configured)+len(exporters) > 0 && time.Since(m.reactorCheckedAt) >= reactorPollInterval {
		reactorActive, err := IsReactorActive(ctx, m.cfg.Host)
		if err != nil {
			return err
		}
		if reactorActive && !m.reactorActive {
			m.cfg.Log.Info("drbd-reactor is active on this node; leaving the services to it")
		}
		m.mu.Lock()
		m.reactorActive, m.reactorCheckedAt = reactorActive, time.Now()
		m.mu.Unlock()
	}
	if m.reactorActive {
		exporters = nil
	}
	if m.cfg.SetExporters != nil {
		m.cfg.SetExporters(exporters)
	}
	m.mu.Lock()
	evictionsChanged := !slices.Equal(evicted, m.evicted)
	m.evicted = evicted
	m.mu.Unlock()
	m.updateSupervisors(ctx, configured, evictionsChanged)
	for _, sup := range m.supervisors {
		if next := isConfirmed(sup.cfg.Path); sup.isConfirmed.Swap(next) != next {
			sup.notify()
		}
	}
	return nil
}

func (m *manager) updateSupervisors(ctx context.Context, configured map[string]reactor.Service, evictionsChanged bool) {
	for name, sup := range m.supervisors {
		switch current, exists := configured[name]; {
		case !exists && sup.task != taskCleanUp:
			m.startSupervisor(ctx, *sup.cfg, taskCleanUp)
		case !exists:
			m.removeIfDone(ctx, sup)
		case sup.task != taskSupervise || !reflect.DeepEqual(current, *sup.cfg):
			m.startSupervisor(ctx, current, taskSupervise)
		case evictionsChanged:
			sup.notify()
		}
	}
	for name, s := range configured {
		if m.supervisors[name] == nil {
			m.startSupervisor(ctx, s, taskSupervise)
		}
	}
}

// startSupervisor starts a supervisor that replaces the resource's previous supervisor.
func (m *manager) startSupervisor(ctx context.Context, s reactor.Service, purpose task) {
	log := m.cfg.Log.With("resource", s.Resource)
	sup := &activeSupervisor{
		done: make(chan struct{}),
		task: purpose,
		supervisor: &supervisor{
			worker:      worker{cfg: &s, host: m.cfg.Host, log: log},
			state:       reactor.State{Phase: reactor.Idle},
			blockReason: m.blockReason,
			node:        m.cfg.Node,
			isManaged:   m.cfg.IsManaged,
			wake:        make(chan struct{}, 1),
			outcome:     make(chan reactor.Outcome, 1),
		},
	}
	ctx, sup.terminate = context.WithCancel(ctx)
	m.mu.Lock()
	previous := m.supervisors[s.Resource]
	m.supervisors[s.Resource] = sup
	m.mu.Unlock()
	m.wg.Go(func() {
		defer close(sup.done)
		defer sup.terminate()
		if previous != nil {
			previous.terminate()
			<-previous.done
			sup.inherited = previous.startedConfig()
		}
		switch {
		case purpose == taskPlaceholder:
			sup.inherited = &s
		case purpose == taskSupervise:
			sup.run(ctx)
		case s.StopOnRemoval || previous.state.Phase == reactor.Stopping:
			sup.stopServices(ctx, "the configuration file was removed")
		default:
			sup.removeRecord(ctx)
		}
	})
}

// removeIfDone removes a supervisor that has finished.
func (m *manager) removeIfDone(ctx context.Context, sup *activeSupervisor) {
	select {
	case <-sup.done:
		// A record that an earlier error has left behind would show the services as stopping forever.
		if ctx.Err() != nil || !sup.removeRecord(ctx) {
			return
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.supervisors, sup.cfg.Resource)
	default:
	}
}

// shutdown runs when the satellite exits. Services keep running unless their configuration says otherwise or
// the host is shutting down, in which case they must be stopped in order.
func (m *manager) shutdown() {
	if len(m.supervisors) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), retryDelay)
	defer cancel()
	r, err := m.cfg.Host.Run(ctx, hostio.Command("systemctl", "is-system-running"))
	hostStopping := err == nil && strings.TrimSpace(string(r.Stdout)) == "stopping"
	var wg sync.WaitGroup
	for _, sup := range m.supervisors {
		wg.Go(func() {
			<-sup.done
			stopPending := sup.state.Phase == reactor.Stopping || (sup.task == taskCleanUp && sup.cfg.StopOnRemoval)
			if hostStopping || sup.cfg.StopOnExit || stopPending {
				ctx, cancel := context.WithTimeout(context.Background(), exitTimeout)
				defer cancel()
				sup.stopServices(ctx, "the satellite is exiting")
			}
		})
	}
	wg.Wait()
}

// blockReason returns why a resource's services must not run on this node, or "". If the satellite has
// started them, drbd-reactor is no reason to stop them; see takenOverByReactor.
func (m *manager) blockReason(resource string, started bool) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.reactorActive && !started:
		return "drbd-reactor is active on this node"
	case slices.Contains(m.evicted, allResources):
		return "the node is in maintenance mode"
	case slices.Contains(m.evicted, resource):
		return "the services were evicted"
	}
	return ""
}

// watchEvents wakes a supervisor when DRBD reports an event for its resource.
func (m *manager) watchEvents(ctx context.Context) {
	s, ok := m.cfg.Host.(hostio.Streamer)
	if !ok {
		return // the supervisors still poll
	}
	for ctx.Err() == nil {
		err := s.Stream(ctx, hostio.Command("drbdsetup", "events2", "--statistics"), m.handleEvent)
		m.cfg.Log.Debug("DRBD event stream ended; reopening it", "err", err)
		sleep(ctx, retryDelay)
	}
}

func (m *manager) handleEvent(line string) {
	for field := range strings.FieldsSeq(line) {
		if name, ok := strings.CutPrefix(field, "name:"); ok {
			m.mu.Lock()
			sup := m.supervisors[name]
			m.mu.Unlock()
			if sup != nil {
				sup.notify()
			}
			return
		}
	}
}
