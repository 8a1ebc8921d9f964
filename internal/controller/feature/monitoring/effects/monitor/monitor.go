// Package monitor samples the I/O statistics of the nodes, and records their history and the cluster's events. None of
// that is in the database, and no storage operation waits for it.
package monitor

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// minInterval is the shortest time between two samples.
	minInterval = 5 * time.Second
	// replicasPerSecond bounds the controller's load: a larger cluster is sampled less often, down to maxInterval.
	replicasPerSecond = 2000
	maxInterval       = 2 * time.Minute
	// maxSeries bounds the history to about 130 MB. If there are more objects, resources get a series at their first
	// I/O, while there is room.
	maxSeries    = 12_000
	saveInterval = 15 * time.Minute
)

// Config holds the dependencies of a Monitor.
type Config struct {
	World func() *model.World
	// Status evaluates the alerts.
	Status func(*model.World) v1.ClusterStatus
	// Do is engine.Engine.Do.
	Do func(context.Context, string, func(*model.Tx) error) (engine.Outcome, error)
	// Peer returns the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	// Dir holds the history while the controller is not running. If it is empty, the history is not kept.
	Dir string
	Log *slog.Logger
}

// Monitor implements route.Monitor.
type Monitor struct {
	cfg     Config
	current atomic.Pointer[v1.IOStats]
	backlog backlog
	stalls  stallTracker
	// isLoaded is set once the file has been read.
	isLoaded atomic.Bool

	mu sync.Mutex
	// After the load, the maps are replaced rather than modified.
	memory memory
	series map[string]*iostats.Series
	totals map[Subject]Totals
	// events is ordered oldest first.
	events []v1.ClusterEvent
}

// Subject names a resource, a node, or a storage pool of a node.
type Subject struct{ Resource, Node, Pool string }

// Totals holds the I/O of a subject since the controller became the leader: that of the disks for a pool, and else
// that of the applications. The arrays hold reads and writes, or sent and received bytes.
type Totals struct{ Operations, Bytes, Seconds, Replication [2]float64 }

// New returns a Monitor. Its OnChange must be registered with the engine.
func New(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg, series: map[string]*iostats.Series{}, backlog: backlog{wake: make(chan struct{}, 1)}}
	m.current.Store(&v1.IOStats{})
	return m
}

// Current implements route.Monitor.
func (m *Monitor) Current() *v1.IOStats { return m.current.Load() }

// History implements route.Monitor.
func (m *Monitor) History(key string, span time.Duration) v1.IOHistory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.series[key].Read(time.Now(), span)
}

// Totals returns the counters of all subjects. The caller must not modify them.
func (m *Monitor) Totals() map[Subject]Totals {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.totals
}

// Run monitors the cluster until ctx is canceled. The caller then calls Save.
func (m *Monitor) Run(ctx context.Context) {
	m.load()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { m.recordEvents(ctx) })
	for last, saved := time.Now(), time.Now(); ; {
		byLoad := time.Duration(m.cfg.World().Resources.Len()/replicasPerSecond) * time.Second
		interval := min(max(minInterval, byLoad), maxInterval)
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval - time.Since(last)):
		}
		now, w := time.Now(), m.cfg.World()
		m.record(w, iostats.Combine(w, m.poll(ctx, w, interval), now), min(now.Sub(last), 2*interval))
		m.publishStalls(ctx)
		if last = now; now.Sub(saved) >= saveInterval {
			m.Save()
			saved = now
		}
	}
}

// poll omits the nodes that are offline, slow or too old, which leaves gaps in their history.
func (m *Monitor) poll(ctx context.Context, w *model.World, interval time.Duration) map[string]wire.StatsResponse {
	ctx, cancel := context.WithTimeout(ctx, interval*4/5)
	defer cancel()
	out := map[string]wire.StatsResponse{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for n := range w.Nodes.All {
		peer, isOnline := m.cfg.Peer(n.Name)
		if !isOnline {
			continue
		}
		wg.Go(func() {
			response, err := peer.Stats(ctx, wire.StatsRequest{Fence: m.cfg.Fence()})
			if err != nil {
				m.cfg.Log.Debug("cannot read the I/O statistics", "node", n.Name, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			out[n.Name] = response
		})
	}
	wg.Wait()
	return out
}

// record publishes a sample, adds it to the history and the totals, and forgets deleted objects.
func (m *Monitor) record(w *model.World, stats *v1.IOStats, elapsed time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	series, totals := make(map[string]*iostats.Series, len(m.series)), make(map[Subject]Totals, len(m.totals))
	now, room := time.UnixMilli(stats.Timestamp), maxSeries-len(m.series)
	hasRoomForAll := len(stats.Resources)+len(stats.Nodes)+len(stats.Pools) < maxSeries
	add := func(subject Subject, charted, counted *v1.IORates, replication *v1.ReplicationRates) {
		key, _ := iostats.SeriesKey(w, subject.Resource, subject.Node, subject.Pool)
		s := m.series[key]
		isActive := charted != nil && *charted != v1.IORates{} && room > 0
		hasRoom := subject.Resource == "" || hasRoomForAll || isActive
		if s == nil && charted != nil && hasRoom {
			s, room = &iostats.Series{}, room-1
		}
		if s != nil {
			series[key] = s
			if charted != nil {
				s.Add(now, elapsed, *charted, replication)
			}
		}
		if t := m.totals[subject].plus(counted, replication, elapsed.Seconds()); t != (Totals{}) {
			totals[subject] = t
		}
	}
	add(Subject{}, stats.Cluster.Application, nil, stats.Cluster.Replication)
	if stats.Cluster.Application != nil && len(stats.MissingNodes) > 0 {
		series[iostats.ClusterKey].MarkPartial(now, elapsed)
	}
	for _, n := range stats.Nodes {
		add(Subject{Node: n.Node}, n.Disk, n.Application, n.Replication)
	}
	for _, p := range stats.Pools {
		add(Subject{Node: p.Node, Pool: p.StoragePool}, p.Disk, p.Disk, nil)
	}
	for _, r := range stats.Resources {
		add(Subject{Resource: r.Name}, r.Application, r.Application, r.Replication)
	}
	m.series, m.totals = series, totals
	m.current.Store(stats)
}

func (t Totals) plus(r *v1.IORates, replication *v1.ReplicationRates, seconds float64) Totals {
	add := func(to *[2]float64, a, b float64) { to[0], to[1] = to[0]+a*seconds, to[1]+b*seconds }
	if r != nil {
		add(&t.Operations, r.ReadIOPS, r.WriteIOPS)
		add(&t.Bytes, r.ReadBytes, r.WriteBytes)
		add(&t.Seconds, r.ReadIOPS*r.ReadLatencyMS/1000, r.WriteIOPS*r.WriteLatencyMS/1000)
	}
	if replication != nil {
		add(&t.Replication, replication.SentBytes, replication.ReceivedBytes)
	}
	return t
}
