// Package satlink is the controller's side of the link to the satellites. It maintains a session with every
// satellite, sends the node's desired state whenever that changes, and turns the satellite's reports into
// status.
//
// Invariant: sessions are independent, so a node that hangs delays no other node. Everything that a node sends
// is bounded, and a node that sends impossible data is quarantined; see docs/design/node-trust.md.
package satlink

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Intervals and timeouts of a session.
const (
	// The heartbeats on the report stream detect a lost satellite. Pings only check the separate connection for
	// requests, and keep it open.
	pingInterval      = 45 * time.Second
	pingTimeout       = 5 * time.Second
	reportTimeout     = 5 * time.Second
	maxReconnectDelay = 10 * time.Second
	// firstReportTimeout and maxStalls limit how long and how often a satellite counts as connecting.
	firstReportTimeout = 30 * time.Second
	maxStalls          = 3
)

// Config holds the dependencies of a Manager.
type Config struct {
	Engine *engine.Engine
	Dial   func(*model.Node) (link.Peer, error)
	Log    *slog.Logger
	Now    func() time.Time
	// Observe, if not nil, receives the duration of each request to a satellite.
	Observe func(call, node string, took time.Duration)
	// OnErrorReport, if not nil, receives the error reports of the satellites.
	OnErrorReport func(node string, e wire.ErrorReport)
	// Cluster and Controller identify the sender. Program is its version, for the satellite's log.
	Cluster    string
	Controller string
	Program    string
}

// Manager maintains one session per node.
type Manager struct {
	cfg Config
	// firstEpoch and firstRevision are the position of the database when this controller became the leader.
	firstEpoch, firstRevision uint64

	mu       sync.Mutex
	sessions map[string]*session
	changed  chan struct{}
}

// New creates a manager and registers it as a listener of the engine. Run starts it.
func New(cfg Config) *Manager {
	m := &Manager{cfg: cfg, sessions: map[string]*session{}, changed: make(chan struct{}, 1)}
	m.firstEpoch, m.firstRevision = cfg.Engine.Epoch(), cfg.Engine.World().Rev
	cfg.Engine.Listen(m.onChange)
	return m
}

// recordDuration reports the duration of a request to a satellite that started at began.
func (m *Manager) recordDuration(call, node string, began time.Time) {
	if m.cfg.Observe != nil {
		m.cfg.Observe(call, node, m.cfg.Now().Sub(began))
	}
}

func (m *Manager) fence() wire.Fence {
	return wire.Fence{Cluster: m.cfg.Cluster, Controller: m.cfg.Controller, Epoch: m.cfg.Engine.Epoch()}
}

// onChange is the engine's listener. It must not block, so it only marks what each session has to send.
func (m *Manager) onChange(old, now *model.World, t model.Touched) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.markTrash(old, now, t)
	for _, name := range t.Definitions {
		for _, w := range []*model.World{old, now} {
			for r := range w.Resources.Under(name) {
				if s, ok := m.sessions[model.Key(r.Node)]; ok {
					s.markResource(name)
				}
			}
			m.markSnapshots(w, name)
		}
	}
	m.markRecords(old, now, t)
	if changesFiles(old, now, t) {
		for _, s := range m.sessions {
			s.filesDirty.Store(true)
			s.wake()
		}
	}
	for _, p := range t.Pools {
		if s, ok := m.sessions[model.Key(p[0])]; ok {
			s.markPools()
		}
	}
	if t.All {
		leftSafeMode := old.ControllerStatus().SafeModeReason != "" && now.ControllerStatus().SafeModeReason == ""
		for key, s := range m.sessions {
			s.markAll()
			if leftSafeMode && !now.Online(key) {
				// A new session connects immediately, instead of after the backoff.
				s.stop()
				delete(m.sessions, key)
			}
		}
		m.signal()
	}
	for key := range t.Nodes {
		s, ok := m.sessions[key]
		n, exists := now.Nodes.Get(key)
		shouldRun := exists && needsSession(n)
		if ok != shouldRun || (ok && s.needsReconnect(n)) {
			m.signal()
		}
		// A new replica or a report also touches the node, but its pools change only if the node object did.
		if was, _ := old.Nodes.Get(key); ok && was != n {
			s.filesDirty.Store(true) // a node property selects the group of its token
			s.markPools()
		}
	}
}

// markSnapshots marks the snapshots of a resource definition on every node that stores one of them.
func (m *Manager) markSnapshots(w *model.World, definition string) {
	for snap := range w.Snapshots.Under(definition) {
		for _, n := range snap.Nodes {
			if s, ok := m.sessions[model.Key(n.Node)]; ok {
				s.markResource(wire.SnapshotsOf(definition))
			}
		}
	}
}

func needsSession(n *model.Node) bool { return n.Type.HasSatellite() && !n.Evicted }

func (m *Manager) signal() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// Run maintains a session for every node until ctx is canceled.
func (m *Manager) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	m.signal()
	for {
		select {
		case <-ctx.Done():
			m.stopAll()
			return
		case <-m.changed:
			m.syncSessions(ctx, &wg)
		}
	}
}

func (m *Manager) stopAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.sessions {
		s.stop()
	}
}

// syncSessions starts and stops sessions so that they match the nodes.
func (m *Manager) syncSessions(ctx context.Context, wg *sync.WaitGroup) {
	w := m.cfg.Engine.World()
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, s := range m.sessions {
		n, ok := w.Nodes.Get(key)
		if !ok || !needsSession(n) || s.needsReconnect(n) {
			s.stop()
			delete(m.sessions, key)
		}
	}
	for n := range w.Nodes.All {
		key := model.Key(n.Name)
		if _, ok := m.sessions[key]; ok || !needsSession(n) {
			continue
		}
		s := newSession(m, n)
		m.sessions[key] = s
		sctx, cancel := context.WithCancel(ctx)
		s.stop = cancel
		wg.Go(func() { s.run(sctx) })
	}
}

// Reconnect closes a node's session, if there is one, and reconnects immediately.
func (m *Manager) Reconnect(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s, ok := m.sessions[model.Key(node)]; ok {
		s.stop()
		delete(m.sessions, model.Key(node))
	}
	m.signal()
}

// Rescan makes a node scan its replica of a resource again and report the result.
func (m *Manager) Rescan(node, definition string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s, ok := m.sessions[model.Key(node)]; ok {
		s.resendResource(definition)
	}
}

// Peer returns the connection to a node, or false if the node is not online.
func (m *Manager) Peer(node string) (link.Peer, bool) {
	m.mu.Lock()
	s, ok := m.sessions[model.Key(node)]
	m.mu.Unlock()
	if !ok {
		return nil, false
	}
	return s.onlinePeer()
}

// Fence returns the fencing token that requests on a Peer must carry.
func (m *Manager) Fence() wire.Fence { return m.fence() }

// markTrash marks the pools and records of the changed entries of the trash. The caller must hold mu.
func (m *Manager) markTrash(old, now *model.World, t model.Touched) {
	for _, id := range t.Trash {
		for _, node := range slices.Concat(trash.NodesOf(old, id), trash.NodesOf(now, id)) {
			if s, ok := m.sessions[model.Key(node)]; ok {
				s.records.mark(wire.TrashRecordPrefix + id)
				s.markPools()
			}
		}
	}
}
