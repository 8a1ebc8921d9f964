// Package agent is the satellite's reconciler. It stores the desired state that the controller sends,
// compares it with the observed state of the node, and runs the steps that remove the differences. It keeps
// no state that could contradict the node: after a crash at any step, it scans and plans again.
//
// The desired state arrives as a set (link.Set) of pools and instructions. A pass reconciles one resource,
// and consists of rounds in which the agent scans, plans and runs steps. A part is an additional pool device
// of a volume, such as its external DRBD metadata or its cache.
//
// Invariants: nothing is destroyed without a grant in the instruction and a scan that started after the
// instruction arrived. Anything that the controller does not mention is left untouched.
package agent

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/diskhealth"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/transfer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// rescanInterval is the interval between periodic scans of the node.
const rescanInterval = time.Minute

// Config configures an Agent.
type Config struct {
	Host      hostio.Host
	Providers []provider.Provider
	Layers    []layer.Layer
	// Finishers prepare a volume for use once its layer stack is up, for example by creating a file system.
	Finishers []layer.Finisher
	Log       *slog.Logger
	// Workers is the number of resources that are reconciled concurrently.
	Workers int
	// AttachOnly restricts the agent to bringing up existing devices until the first set arrives from a
	// controller.
	AttachOnly bool
	// SetStallTimeout, if not nil, changes how long the commands of Host may make no progress; 0 is the default.
	SetStallTimeout func(time.Duration)
	// StartWatchdog arranges for commands to run after a timeout even if the satellite is killed. Calling
	// stop cancels that. If StartWatchdog is nil, only the satellite's own timers apply.
	StartWatchdog func(after time.Duration, cmds []hostio.Cmd) (stop func(), err error)
	// Freezer freezes mounted file systems for snapshots. If it is nil, file systems are not frozen.
	Freezer Freezer
	// SetLinks replaces the links to the devices of a resource, given by volume number, and returns their
	// directory. It may be nil.
	SetLinks func(resource string, devices map[int]string) (dir string, err error)
	// Disks provides access to volume contents. If it is nil, backups are not supported.
	Disks hostio.DiskOpener
	// HookDir holds the snapshot hooks. If it is empty, there are none.
	HookDir string
	// OpenRemote opens a backup store. If it is nil, remotes are not supported.
	OpenRemote func(link.Remote) (shipping.Store, error)
	// Offer serves streams for other nodes to fetch, until stop is called. If it is nil, this node cannot
	// send data to other nodes.
	Offer func(streams map[string]shipping.Offered, ports []link.PortRange) (at link.Offer, stop func(), err error)
	// Deliver sends a stream to a waiting node of a LINSTOR cluster.
	Deliver func(ctx context.Context, host string, port int, s shipping.Offered) error
	// StateDir stores the progress of transfers across restarts. If it is empty, progress is not stored.
	StateDir string
	// Node and Version are included in error reports.
	Node, Version string
}

// Agent reconciles the resources of one node.
type Agent struct {
	cfg           Config
	scanners      []*scanner
	scannerByKind map[v1.ProviderKind]*scanner
	layers        map[v1.LayerType]scannedLayer

	// These do the work beside the reconciliation.
	snapshots *snapshotter
	digests   *digester
	purger    *purger
	copies    *copier
	upkeep    *upkeep
	transfers *transfer.Manager

	mu             sync.Mutex
	setNumber      uint64
	stallTimeoutMS int64
	attachOnly     bool
	pools          map[string]link.Pool
	items          map[string]*workItem
	queue          []string
	wake           chan struct{}
	outbox         *outbox
	errorReporter  errorReporter
	// poolFailures holds the ongoing unexpected failures, by pool name.
	poolFailures map[string]poolFailure
	lifecycle    *lifecycle
	// records belong to the current set. formerRecords are the last records of the node's previous cluster.
	records, formerRecords link.Records
}

// workItem is the agent's state for one resource.
type workItem struct {
	spec link.Resource
	// generation is incremented for every instruction, so that outdated work can be detected.
	generation uint64
	freshness  freshness
	queued     bool
	running    bool
	dirty      bool
	// isWaiting is set after a pass that waits for something. The next pass needs fresh scans, unless an event of a
	// layer has caused it.
	isWaiting bool
	// forgotten is true if the controller has withdrawn the instruction while a pass was running. The item is
	// deleted as soon as that pass ends.
	forgotten bool
	retries   int
	timer     *time.Timer
	// cooldownUntil is the end of the pause after a failure. Layer events do not trigger a retry before then,
	// because the failing steps may cause those events themselves.
	cooldownUntil time.Time
	// busySince is when the current busy or transient error first occurred.
	busySince time.Time
	// completed records what has been observed as complete since the agent started. Volumes and parts are
	// keyed by UUID, and their layers by UUID and layer kind.
	completed map[string]bool
	// copies holds the block copies that have been started, by volume UUID.
	copies map[string]*transfer.Copy
	// offers holds the snapshots that other nodes can read, by UUID.
	offers map[string]*snapshotOffer
	// digest is the current task of a scrub, or nil.
	digest *digestRun
	// failure is the text of the current unexpected failure, and errorID identifies its error report.
	failure, errorID string
	// shortage is the lack of space that has ended the current pass, or nil. Only the worker of that pass uses it.
	shortage error
	// rescanAfter is that of the last plan. Only the worker of the current pass uses it.
	rescanAfter time.Duration
	// resumeBy is when the last snapshot has to have resumed I/O.
	resumeBy time.Time
}

func (it *workItem) stopTimer() {
	if it.timer != nil {
		it.timer.Stop()
	}
}

// New returns an agent. Call Run to start it.
func New(cfg Config) *Agent {
	a := &Agent{
		cfg:           cfg,
		attachOnly:    cfg.AttachOnly,
		scannerByKind: map[v1.ProviderKind]*scanner{},
		layers:        map[v1.LayerType]scannedLayer{},
		pools:         map[string]link.Pool{},
		poolFailures:  map[string]poolFailure{},
		items:         map[string]*workItem{},
		wake:          make(chan struct{}, 1),
		outbox:        newOutbox(),
		errorReporter: errorReporter{node: cfg.Node, version: cfg.Version},
		lifecycle:     newLifecycle(),
	}
	a.snapshots = &snapshotter{agent: a, groups: map[string]*snapshotGroup{}, snapshotSteps: map[string]int{}}
	a.digests = &digester{agent: a}
	a.purger = &purger{agent: a}
	a.copies = &copier{agent: a}
	a.upkeep = &upkeep{agent: a, diskHistory: diskhealth.History{}}
	a.transfers = a.newTransfers()
	for _, p := range cfg.Providers {
		s := newScanner(providerScanFunc(p, cfg.Host), a.lifecycle)
		s.provider, s.trash = p, newTrashState()
		s.report = func(sc *scan) { a.reportPools(s, sc) }
		s.sweep = func(sc *scan) { a.sweep(s, sc) }
		a.scanners = append(a.scanners, s)
		for _, k := range p.Kinds() {
			a.scannerByKind[k.Kind] = s
		}
	}
	for _, l := range cfg.Layers {
		a.layers[l.Kind()] = scannedLayer{l, newScanner(layerScanFunc(l, cfg.Host), a.lifecycle)}
	}
	return a
}

// Run reconciles resources until the context is canceled and all workers have stopped.
func (a *Agent) Run(ctx context.Context) {
	go a.snapshots.thawAbandoned()
	var wg sync.WaitGroup
	a.snapshots.startAbandonedReleases(ctx, &wg)
	wg.Go(func() { <-ctx.Done(); a.snapshots.expireAll() })
	for range max(1, a.cfg.Workers) {
		wg.Go(func() { a.runWorker(ctx, ctx) })
	}
	wg.Go(func() { a.rescanLoop(ctx) })
	wg.Go(func() { a.pollHealth(ctx) })
	wg.Go(func() { repeat(ctx, diskCheckDelay, diskCheckInterval, a.upkeep.checkDisks) })
	wg.Go(func() { a.upkeep.trimLoop(ctx) })
	for _, s := range a.scanners {
		if r, ok := s.provider.(provider.Renamer); ok {
			wg.Go(func() { a.purger.superviseTrash(ctx, s, r) })
		}
	}
	for _, l := range a.layers {
		if w, ok := l.layer.(layer.Watcher); ok {
			wg.Go(func() { a.watch(ctx, l, w) })
		}
	}
	wg.Wait()
	a.lifecycle.stop()
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, it := range a.items {
		it.stopTimer()
	}
}

func (a *Agent) rescanLoop(ctx context.Context) {
	t := time.NewTicker(rescanInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			a.rescanAll()
		}
	}
}

// rescanAll requests a new scan of all pools and layers.
func (a *Agent) rescanAll() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.enqueueAll()
	for _, s := range a.scanners {
		if len(s.pools()) > 0 {
			a.refresh(s)
		}
	}
}

// refresh scans a scanner's pools in the background.
func (a *Agent) refresh(s *scanner) {
	// start fails only if the agent has stopped, and then no scan is needed.
	_ = a.lifecycle.start(s.refresh)
}

// enqueueAll queues every item and requires a fresh scan for it. The caller must hold mu.
func (a *Agent) enqueueAll() {
	required := a.requireAllFreshScans()
	for name, it := range a.items {
		if it.forgotten {
			continue
		}
		it.freshness = required
		a.enqueue(name, it)
	}
}

// requireAllFreshScans returns a requirement for scans that start after this call, for every scanner.
func (a *Agent) requireAllFreshScans() freshness {
	required := freshness{}
	for _, s := range a.scanners {
		required[s] = s.invalidate()
	}
	for _, l := range a.layers {
		required[l.scanner] = l.invalidate()
	}
	return required
}

// enqueue queues an item unless it is already queued. The caller must hold mu.
func (a *Agent) enqueue(name string, it *workItem) {
	if it.isWaiting {
		it.freshness, it.isWaiting = a.requireAllFreshScans(), false
	}
	a.enqueueForEvent(name, it)
}

// enqueueForEvent is like enqueue, but requires no further scans. The caller must hold mu.
func (a *Agent) enqueueForEvent(name string, it *workItem) {
	if it.running {
		it.dirty = true
		return
	}
	if it.queued {
		return
	}
	it.queued = true
	a.queue = append(a.queue, name)
	a.signal()
}

func (a *Agent) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// dequeue returns the next item and marks it as running. It returns a nil item if the queue is empty.
func (a *Agent) dequeue() (name string, it *workItem, spec link.Resource, generation uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.queue) > 0 {
		name = a.queue[0]
		a.queue = a.queue[1:]
		it, ok := a.items[name]
		if !ok || !it.queued {
			// The item was forgotten, and possibly added again, after it was queued.
			continue
		}
		it.queued, it.running = false, true
		if len(a.queue) > 0 {
			a.signal()
		}
		return name, it, it.spec, it.generation
	}
	return "", nil, link.Resource{}, 0
}

// runWorker takes resources from the queue until shift is done. Only ctx interrupts the work on one of them.
func (a *Agent) runWorker(ctx, shift context.Context) {
	for shift.Err() == nil {
		name, it, spec, generation := a.dequeue()
		if it == nil {
			select {
			case <-shift.Done():
				return
			case <-a.wake:
				continue
			}
		}
		if ctx.Err() != nil {
			return
		}
		rep := a.reconcileWithRoom(ctx, it, spec, generation)
		if ctx.Err() != nil {
			return // an interrupted step is not a failure
		}
		a.finish(name, it, generation, rep)
	}
}

// finish reports the result of a pass and queues the item again if necessary.
func (a *Agent) finish(name string, it *workItem, generation uint64, rep link.ResourceReport) {
	a.mu.Lock()
	defer a.mu.Unlock()
	it.running = false
	if it.forgotten {
		it.dirty = false
		a.outbox.forgetResource(name)
		delete(a.items, name)
		return
	}
	changedMeanwhile := it.dirty
	it.dirty = false
	if it.generation != generation {
		a.enqueue(name, it)
		return
	}
	failed := rep.Progress == progressFailed
	if changedMeanwhile && !failed {
		a.enqueueForEvent(name, it) // its scans were required when it became dirty
	}
	it.isWaiting = rep.Progress == progressWorking
	it.applyGracePeriod(&rep, time.Now())
	a.recordError(it, &rep)
	rep.LinkDir = a.setLinks(name, rep.Volumes)
	a.outbox.putResource(rep)
	switch rep.Progress {
	case progressFailed:
		it.retries++
	case progressWorking:
		// An event usually ends the wait. Polling covers the remaining cases.
		it.retries = retriesWhileWaiting
	default:
		it.retries = 0
		if 0 < it.rescanAfter && it.rescanAfter < rescanInterval {
			it.stopTimer()
			it.timer = time.AfterFunc(it.rescanAfter, func() { a.requeueWithFreshScans(name, it) })
		}
		return
	}
	pause := retryAfter(it.retries)
	if failed {
		it.freshness = a.requireAllFreshScans()
		it.cooldownUntil = time.Now().Add(failureCooldown)
		if changedMeanwhile {
			pause = failureCooldown
		}
	}
	a.enqueueAfter(name, it, pause)
}

// failureCooldown is the minimum pause after a failure, unless a new instruction arrives.
const failureCooldown = time.Second

// enqueueAfter queues an item after a pause. The caller must hold mu.
func (a *Agent) enqueueAfter(name string, it *workItem, pause time.Duration) {
	it.stopTimer()
	it.timer = time.AfterFunc(pause, func() { a.requeue(name, it) })
}

func (a *Agent) requeueWithFreshScans(name string, it *workItem) {
	a.mu.Lock()
	it.freshness = a.requireAllFreshScans()
	a.mu.Unlock()
	a.requeue(name, it)
}

func (a *Agent) requeue(name string, it *workItem) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.items[name] == it {
		a.enqueue(name, it)
	}
}

// retriesWhileWaiting is the retry count that is assumed for a resource that waits for other nodes. It
// determines, through retryAfter, how often the resource is polled.
const retriesWhileWaiting = 2

// retryAfter returns the backoff, which grows from one second to ten minutes.
func retryAfter(retries int) time.Duration {
	steps := []time.Duration{1, 2, 5, 10, 30, 60, 120, 300, 600}
	return steps[min(retries, len(steps))-1] * time.Second
}

// ReadyCount returns the number of resources whose latest report is ready.
func (a *Agent) ReadyCount() int { return a.outbox.count(progressReady) }

// IsIdle reports whether no resource is queued or being reconciled.
func (a *Agent) IsIdle() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, it := range a.items {
		if it.queued || it.running {
			return false
		}
	}
	return true
}

func (a *Agent) poolList() []provider.Pool {
	return providerPools(a.pools)
}

// providerPools converts pools to the providers' type and sorts them by name.
func providerPools(pools map[string]link.Pool) []provider.Pool {
	out := make([]provider.Pool, 0, len(pools))
	for _, p := range pools {
		out = append(out, provider.Pool{
			Name:    p.Name,
			Kind:    p.Kind,
			Backing: p.Backing,
			Props:   p.Props,
			Remote:  p.Remote,
			Trash:   p.Trash,
		})
	}
	slices.SortFunc(out, func(x, y provider.Pool) int {
		if x.Name < y.Name {
			return -1
		}
		return 1
	})
	return out
}
