package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// errReplaced stops a leader whose lease another controller has taken.
var errReplaced = errors.New("another controller has taken over")

// member is one controller of a highly available cluster. The controller that holds the lease is the leader.
// The others are standbys: they forward requests to it and take over if it fails. The listeners stay open
// when the role changes.
type member struct {
	cfg Config
	db  store.Shared
	// listeners are the API's listeners. If secure is true, one of them uses TLS and the others redirect to
	// it.
	listeners  map[net.Listener]*tls.Config
	secure     bool
	selfSigned *autoHTTPS
	// leading is this process's controller while it leads.
	leading atomic.Pointer[Controller]
	// leader describes the current leader. It is nil if the leader is unknown.
	leader atomic.Pointer[leaderInfo]
	route  atomic.Pointer[leaderRoute]
	// published is the leaderInfo that this controller has published while it leads.
	published atomic.Pointer[leaderInfo]

	// publishErr is the error of the last attempt to publish it, or nil if that succeeded.
	publishErr atomic.Pointer[error]
	// leaseSeen is when this standby last read a valid lease, and leaderSeen when the leader last responded.
	leaseSeen, leaderSeen atomic.Pointer[time.Time]
	heartbeats            heartbeats

	// follower holds the state while this controller is a standby.
	follower atomic.Pointer[engine.Follower]
	// settling is set until the memory of the first load has been freed, which takes seconds of CPU time.
	settling atomic.Bool

	bodies rest.BodyBuffer
	// waiting counts the requests that wait for a leader. The first of them signals pollNow.
	waiting atomic.Int64
	pollNow chan struct{}
	// stopping is set when the process begins to shut down, and handingOver when it no longer admits requests
	// as the leader. writes counts the admitted requests that may make changes.
	stopping, handingOver atomic.Bool
	writes                sync.WaitGroup

	mu sync.Mutex
	// leaderChanged is closed and replaced when the field leading or leader changes.
	leaderChanged chan struct{}
}

func newMember(cfg Config, db store.Shared) *member {
	return &member{
		cfg:           cfg,
		db:            db,
		leaderChanged: make(chan struct{}),
		pollNow:       make(chan struct{}, 1),
		bodies:        rest.NewBodyBuffer(),
	}
}

func runMember(
	ctx context.Context, cfg Config, db store.Shared, listeners map[net.Listener]*tls.Config, selfSigned *autoHTTPS,
) error {
	m := newMember(cfg, db)
	m.listeners, m.selfSigned = listeners, selfSigned
	for _, t := range listeners {
		m.secure = m.secure || t != nil
	}
	// The API and the role outlive ctx, because shutDown stops them in order.
	api := startService(context.WithoutCancel(ctx), func(ctx context.Context) error {
		g, ctx := errgroup.WithContext(ctx)
		for l, t := range listeners {
			serve(ctx, g, cfg, l, t, selfSigned.redirectPythonClient(m.handler(t != nil)), m.closeStreams)
		}
		selfSigned.serveIfOpen(ctx, g, cfg, m.handler(true), m.closeStreams)
		g.Go(func() error { m.registerWithLeader(ctx); return nil })
		g.Go(func() error { m.sendHeartbeats(ctx); return nil })
		g.Go(func() error { m.copyHistory(ctx); return nil })
		return g.Wait()
	})
	role := startService(context.WithoutCancel(ctx), m.run)
	select {
	case <-ctx.Done():
	case <-api.done:
	case <-role.done:
	}
	return m.shutDown(context.WithoutCancel(ctx), api, role)
}

// run alternates between the standby and leader roles until ctx is canceled.
func (m *member) run(ctx context.Context) error {
	for {
		follower := engine.NewFollower(m.db)
		lease, ok := m.standBy(ctx, follower)
		if !ok {
			return nil
		}
		c, err := assemble(m.cfg, m.db, func(cfg engine.Config) (*engine.Engine, error) {
			return engine.TakeOver(ctx, cfg, lease, follower)
		})
		if errors.Is(err, store.ErrLeaseHeld) {
			continue
		}
		if err != nil {
			return err
		}
		c.listeners = m.listeners
		err = c.lead(ctx, func(ctx context.Context, g *errgroup.Group) {
			g.Go(func() error { return awaitReplacement(ctx, c.eng) })
			g.Go(func() error { m.watchControllers(ctx, c.eng); return nil })
			awaitSatellites(ctx, c.eng, satelliteWaitTimeout)
			m.setLeader(c, nil)
			g.Go(func() error { m.publishLeaderInfo(ctx, c.eng); return nil })
		})
		m.setLeader(nil, nil)
		c.closeStreams()
		if ctx.Err() != nil {
			return err
		}
		if !errors.Is(err, errReplaced) && !c.eng.Deposed() {
			return err
		}
		m.cfg.Log.Warn("another controller is now the leader; this controller is a standby")
	}
}

// satelliteWaitTimeout limits how long a new leader waits for its satellites before it serves requests. It is
// short, because the previous leader's host is often a node, too. A change that needs a slower satellite waits
// for it.
const satelliteWaitTimeout = 150 * time.Millisecond

// awaitSatellites waits until every satellite has been contacted once. Until then, nodes would appear offline.
func awaitSatellites(ctx context.Context, eng *engine.Engine, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = eng.Await(ctx, func(w *model.World) bool {
		for n := range w.Nodes.All {
			s, ok := w.NodeStatus.Get(n.Name)
			contacted := ok && (s.Attempts > 0 || s.State == model.ConnOnline)
			if !contacted && n.Type.HasSatellite() && !n.Evicted {
				return false
			}
		}
		return true
	})
}

// awaitReplacement returns errReplaced when another controller has taken the lease.
func awaitReplacement(ctx context.Context, eng *engine.Engine) error {
	select {
	case <-ctx.Done():
		return nil
	case <-eng.LeaseLost():
		return errReplaced
	}
}

// learnLeader stores the leaderInfo that the leader has published.
func (m *member) learnLeader(lease store.Lease, text []byte) {
	n, err := parseLeaderInfo(text)
	if err != nil {
		m.cfg.Log.Error("cannot parse the leader's connection information", "leader", lease.Holder, "err", err)
		return
	}
	if old := m.leader.Load(); !n.equal(old) {
		m.setLeader(nil, n)
	}
}

// registerWithLeader registers this host's root token as soon as a leader is reachable.
func (m *member) registerWithLeader(ctx context.Context) {
	for {
		leaderChanged := m.leaderChangedChan()
		if m.leading.Load() != nil {
			return // a leader registers its own token
		}
		if n := m.leader.Load(); n != nil {
			err := m.sendRootToken(ctx, n)
			if err == nil {
				return
			}
			if ctx.Err() == nil {
				m.cfg.Log.Warn("the leader has not accepted this host's root token yet", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-leaderChanged:
		case <-time.After(publishInterval):
		}
	}
}

// setLeader records who leads and wakes up the requests that wait for a leader.
func (m *member) setLeader(c *Controller, leader *leaderInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.leading.Store(c)
	m.leader.Store(leader)
	close(m.leaderChanged)
	m.leaderChanged = make(chan struct{})
}

func (m *member) leaderChangedChan() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leaderChanged
}

func (m *member) closeStreams() {
	if c := m.leading.Load(); c != nil {
		c.closeStreams()
	}
}

// publishLeaderInfo publishes how to reach this controller, and does so again whenever its addresses or its
// certificate change.
func (m *member) publishLeaderInfo(ctx context.Context, eng *engine.Engine) {
	key := entropy.Bytes(32)
	var publishedEpoch uint64 // epoch in which the information was last published
	var members []string
	for {
		if m.revokeRemovedMembers(ctx, eng, &members) {
			key = entropy.Bytes(32) // with the old key, a former member could register another root token
		}
		lease := eng.Lease()
		own, err := m.ownLeaderInfo()
		if err == nil {
			own.Key, own.Epoch = key, lease.Epoch
		}
		if err == nil && (lease.Epoch != publishedEpoch || !own.equal(m.published.Load())) {
			m.published.Store(own) // before any standby can use it
			if err = m.db.PublishNotice(ctx, lease, own.encode()); err == nil {
				publishedEpoch = lease.Epoch
			}
		}
		if err == nil {
			m.publishErr.Store(nil)
		} else if ctx.Err() == nil {
			publishedEpoch = 0
			m.publishErr.Store(&err)
			m.cfg.Log.Error("failed to publish this controller's address for the standbys", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(publishInterval):
		}
	}
}

// publishInterval is how often the leader checks whether its published leaderInfo is still current.
const publishInterval = 2 * time.Second

// serveLocal serves the endpoints that describe this standby rather than the cluster, and reports whether it
// has handled the request.
func (m *member) serveLocal(w http.ResponseWriter, r *http.Request) (handled bool) {
	switch r.URL.Path {
	case "/health":
		if err := m.standbyHealth(time.Now()); err != nil {
			http.Error(w, "Services not running: "+err.Error(), http.StatusServiceUnavailable)
			return true
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if !r.URL.Query().Has("verbose") {
			return true
		}
		fmt.Fprintln(w, "This controller is a standby.")
		if m.isLoading() {
			fmt.Fprintln(w, "warning: it is still loading the cluster state, and would take over late")
		}
		return true
	case "/metrics":
		// Only the leader exports the cluster's metrics, so that they are not counted twice.
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		return true
	}
	return false
}
