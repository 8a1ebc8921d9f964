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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// maxHeartbeatInterval is how often a standby contacts the leader if the lease is long.
	maxHeartbeatInterval = time.Second
	// heartbeatDelay is how long heartbeats may fail before the state of a controller counts as unknown.
	heartbeatDelay = 3 * time.Second
	// heartbeatTimeout is how long heartbeats may fail before a controller counts as unreachable.
	heartbeatTimeout = 10 * time.Second
	// queryStandby is the query parameter that names the sender of a heartbeat. queryLoading is present while
	// the sender loads the state.
	queryStandby = "standby"
	queryLoading = "loading"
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

func (m *member) heartbeatInterval() time.Duration {
	return min(m.cfg.leaseTTL()/engine.RenewalsPerTTL, maxHeartbeatInterval)
}

// sendHeartbeats checks that the leader is alive, and lets it know that this standby could take over.
func (m *member) sendHeartbeats(ctx context.Context) {
	for {
		leaderChanged, now := m.leaderChangedChan(), time.Now()
		if n := m.leader.Load(); n != nil && m.heartbeat(ctx, n) == nil {
			m.leaderSeen.Store(&now)
		}
		if !pause(ctx, m.heartbeatInterval(), leaderChanged) {
			return
		}
	}
}

func (m *member) heartbeat(ctx context.Context, n *leaderInfo) error {
	ctx, cancel := context.WithTimeout(ctx, 3*probeTimeout)
	defer cancel()
	ctx, stop := m.untilReplaced(ctx, n)
	defer stop()
	base, way, err := m.findLeader(ctx, n)
	if err != nil {
		return err
	}
	query := url.Values{"nonce": {rand.Text()}}
	// A standby that cannot reach the database cannot take over, and so remains anonymous.
	if isRecent(m.leaseSeen.Load(), time.Now(), m.ttlOfLeader()) && !m.stopping.Load() {
		query.Set(queryStandby, m.name())
	}
	if m.isLoading() {
		query.Set(queryLoading, "true")
	}
	_, err = n.call(ctx, way, http.MethodGet, base.String()+pathLeader+"?"+query.Encode())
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
	case m.stopping.Load():
		return errors.New("this controller is shutting down")
	case !isRecent(m.leaseSeen.Load(), now, max(m.cfg.leaseTTL(), heartbeatDelay)):
		return errors.New("there is no leader, or this controller cannot reach its database")
	case m.leader.Load() == nil:
		return errors.New("the leader has not published its address")
	case !isRecent(m.leaderSeen.Load(), now, max(m.cfg.leaseTTL(), heartbeatDelay)):
		return errors.New("this controller cannot reach the leader")
	}
	return nil
}

// heartbeat is the last message from a standby.
type heartbeat struct {
	at      time.Time
	loading bool
}

// heartbeats records the last heartbeat of each standby.
type heartbeats struct {
	mu   sync.Mutex
	last map[string]heartbeat
}

func (h *heartbeats) record(name string, loading bool, at time.Time) {
	if name == "" {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil {
		h.last = map[string]heartbeat{}
	}
	maps.DeleteFunc(h.last, func(_ string, b heartbeat) bool { return at.Sub(b.at) >= heartbeatTimeout })
	h.last[name] = heartbeat{at, loading}
}

// since returns the heartbeats that arrived after the given time, by sender.
func (h *heartbeats) since(t time.Time) map[string]heartbeat {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := map[string]heartbeat{}
	for name, b := range h.last {
		if b.at.After(t) {
			out[name] = b
		}
	}
	return out
}

// state returns the state of a standby whose heartbeats have been expected since the given time. The zero
// heartbeat stands for none.
func (b heartbeat) state(expectedSince, now time.Time) string {
	switch {
	case b.at.IsZero() && now.Sub(expectedSince) >= heartbeatTimeout:
		return v1.MemberUnreachable
	case b.at.IsZero(), now.Sub(b.at) >= heartbeatDelay:
		return v1.MemberUnknown
	case b.loading:
		return v1.MemberLoading
	}
	return v1.MemberStandby
}

// watchControllers updates the status of the controllers while this controller leads.
func (m *member) watchControllers(ctx context.Context, eng *engine.Engine) {
	// A controller has heartbeatTimeout to send its first heartbeat. That time starts when this controller
	// becomes the leader or regains its lease, or when the other controller joins.
	expectedSince := map[string]time.Time{}
	for first := true; first || pause(ctx, m.heartbeatInterval(), nil); first = false {
		if eng.CheckCurrent() != nil {
			clear(expectedSince)
			continue
		}
		status := model.HAStatus{Members: m.members(ctx, eng, expectedSince)}
		if err := m.publishErr.Load(); err != nil {
			status.PublishAddressError = (*err).Error()
		}
		_, status.EmbeddedDB = m.db.(memberStore)
		if !status.Equal(eng.World().ControllerStatus().HA) {
			m.commit(ctx, eng, func(tx *model.Tx) { tx.SetHAStatus(status) })
		}
	}
}

// members returns the states of all controllers, or nil if this is the only one. It adds new controllers to
// expectedSince.
func (m *member) members(
	ctx context.Context, eng *engine.Engine, expectedSince map[string]time.Time,
) (out []v1.ControllerMember) {
	now, self := time.Now(), m.name()
	beats := m.heartbeats.since(now.Add(-heartbeatTimeout))
	delete(beats, self)
	names := m.knownControllers(ctx, eng, append(slices.Collect(maps.Keys(beats)), self))
	if !slices.ContainsFunc(names, func(name string) bool { return name != self }) {
		return nil
	}
	for _, name := range names {
		if _, ok := expectedSince[name]; !ok {
			expectedSince[name] = now
		}
		member := v1.ControllerMember{Name: name, State: beats[name].state(expectedSince[name], now)}
		if name == self {
			member.State = v1.MemberLeader
		}
		out = append(out, member)
	}
	return out
}

// knownControllers returns the sorted names of all controllers that should be running. Controllers on a
// database server are registered when they are first seen, so that every later leader expects them.
func (m *member) knownControllers(ctx context.Context, eng *engine.Engine, alive []string) []string {
	if s, ok := m.db.(memberStore); ok {
		_, all := s.Members()
		return slices.Sorted(slices.Values(all))
	}
	if m.cfg.InPod {
		return slices.Sorted(slices.Values(alive))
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
		known = registeredControllers(eng.World())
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
