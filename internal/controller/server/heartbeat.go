package server

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// heartbeatInterval is how often a standby contacts the leader.
	heartbeatInterval = time.Second
	// heartbeatTimeout is how long heartbeats may fail before a controller counts as unreachable.
	heartbeatTimeout = 10 * time.Second
	// queryStandby is the query parameter that names the sender of a heartbeat.
	queryStandby = "standby"
)

// memberStore is implemented by the embedded database, which knows all controllers because they are its
// members.
type memberStore interface {
	Members() (self string, all []string)
}

// name identifies this controller across restarts.
func (m *member) name() string {
	if s, ok := m.db.(memberStore); ok {
		self, _ := s.Members()
		return self
	}
	name, _ := os.Hostname()
	// Controllers on the same host are distinguished by their listen addresses.
	if host, _, _ := net.SplitHostPort(m.cfg.HTTP); host != "" && !net.ParseIP(host).IsUnspecified() {
		name += "/" + m.cfg.HTTP
	}
	return name
}

// pause waits for d or a wake-up, and returns false if ctx is canceled.
func pause(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-wake:
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// sendHeartbeats lets the leader know that this standby could take over.
func (m *member) sendHeartbeats(ctx context.Context) {
	for {
		leaderChanged, now := m.leaderChangedChan(), time.Now()
		n := m.leader.Load()
		if n != nil && isRecent(m.leaseSeen.Load(), now, m.cfg.leaseTTL()) && m.heartbeat(ctx, n) == nil {
			m.leaderSeen.Store(&now)
		}
		if !pause(ctx, heartbeatInterval, leaderChanged) {
			return
		}
	}
}

func (m *member) heartbeat(ctx context.Context, n *leaderInfo) error {
	ctx, cancel := context.WithTimeout(ctx, 3*probeTimeout)
	defer cancel()
	base, way, err := m.findLeader(ctx, n)
	if err != nil {
		return err
	}
	query := url.Values{queryStandby: {m.name()}, "nonce": {rand.Text()}}.Encode()
	_, err = n.call(ctx, way, http.MethodGet, base.String()+pathLeader+"?"+query, nil)
	return err
}

func isRecent(at *time.Time, now time.Time, d time.Duration) bool {
	return at != nil && now.Sub(*at) < d
}

// standbyHealth returns nil while this standby can forward requests to a leader.
func (m *member) standbyHealth(now time.Time) error {
	switch {
	case m.leaseExpired():
		return engine.ErrLeaseExpired
	case !isRecent(m.leaseSeen.Load(), now, m.cfg.leaseTTL()):
		return errors.New("there is no leader, or this controller cannot reach its database")
	case m.leader.Load() == nil:
		return errors.New("the leader has not published its address")
	case !isRecent(m.leaderSeen.Load(), now, m.cfg.leaseTTL()):
		return errors.New("this controller cannot reach the leader")
	}
	return nil
}

// heartbeats records when each standby last contacted this controller.
type heartbeats struct {
	mu   sync.Mutex
	last map[string]time.Time
}

func (h *heartbeats) record(name string, at time.Time) {
	if name == "" {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil {
		h.last = map[string]time.Time{}
	}
	h.last[name] = at
}

// alive lists the standbys whose heartbeats have not timed out.
func (h *heartbeats) alive(now time.Time) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.last, func(_ string, at time.Time) bool { return now.Sub(at) >= heartbeatTimeout })
	return slices.Collect(maps.Keys(h.last))
}

// watchControllers updates the alerts about controllers while this controller leads.
func (m *member) watchControllers(ctx context.Context, eng *engine.Engine) {
	// A controller has heartbeatTimeout to send its first heartbeat. That time starts when this controller
	// becomes the leader or regains its lease, or when the other controller joins.
	expectedSince := map[string]time.Time{}
	for pause(ctx, heartbeatInterval, nil) {
		if eng.CheckCurrent() != nil {
			clear(expectedSince)
			continue
		}
		now := time.Now()
		alive := append(m.heartbeats.alive(now), m.name())
		var status model.HAStatus
		if err := m.publishErr.Load(); err != nil {
			status.PublishAddressError = (*err).Error()
		}
		_, status.EmbeddedDB = m.db.(memberStore)
		for _, name := range m.knownControllers(ctx, eng, alive) {
			if _, ok := expectedSince[name]; !ok {
				expectedSince[name] = now
			}
			if !slices.Contains(alive, name) && now.Sub(expectedSince[name]) >= heartbeatTimeout {
				status.Unreachable = append(status.Unreachable, name)
			}
		}
		if !status.Equal(eng.World().ControllerStatus().HA) {
			m.commit(ctx, eng, func(tx *model.Tx) { tx.SetHAStatus(status) })
		}
	}
}

// knownControllers returns the sorted names of all controllers that should be running. Controllers on a
// database server are registered when they are first seen, so that every later leader expects them.
func (m *member) knownControllers(ctx context.Context, eng *engine.Engine, alive []string) []string {
	if s, ok := m.db.(memberStore); ok {
		_, all := s.Members()
		return slices.Sorted(slices.Values(all))
	}
	if m.cfg.InPod {
		return nil
	}
	known := registeredControllers(eng.World())
	missing := slices.ContainsFunc(alive, func(name string) bool { return known[name] == "" })
	// A single controller needs no registry.
	if missing && len(alive) > 1 {
		m.commit(ctx, eng, func(tx *model.Tx) {
			next := registeredControllers(tx.World)
			for _, name := range alive {
				next[name] = "expected"
			}
			tx.PutKeyValueStore(&model.KeyValueStore{Name: model.ControllerRegistry, Props: next})
		})
	}
	return slices.Sorted(maps.Keys(known))
}

// registeredControllers returns a copy of the key-value store that lists the expected controllers.
func registeredControllers(w *model.World) map[string]string {
	out := map[string]string{}
	if kv, ok := w.KeyValueStores.Get(model.ControllerRegistry); ok {
		maps.Copy(out, kv.Props)
	}
	return out
}

func (m *member) commit(ctx context.Context, eng *engine.Engine, change func(*model.Tx)) {
	_, err := eng.Do(ctx, "", func(tx *model.Tx) error { change(tx); return nil })
	if err != nil && ctx.Err() == nil {
		m.cfg.Log.Error("cannot record the state of the controllers", "err", err)
	}
}
