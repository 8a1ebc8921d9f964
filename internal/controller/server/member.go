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

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/entropy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// lookEvery is how often a controller that stands by looks for the leader.
const lookEvery = 250 * time.Millisecond

// errReplaced ends the reign of a controller whose lease another one has.
var errReplaced = errors.New("another controller has taken over")

// member is one of several controllers on one database. The one that has the lease leads; the
// others pass calls on to it and take its place when it is gone. The listeners stay open all
// the time.
type member struct {
	cfg Config
	db  store.Shared
	// listeners are those of the API; secure tells that one has TLS, to which the others lead.
	listeners map[net.Listener]*tls.Config
	secure    bool
	offer     *offer
	// leading is this process's controller while it leads.
	leading atomic.Pointer[Controller]
	// leader is how to reach the one that leads, as far as it is known.
	leader atomic.Pointer[notice]
	found  atomic.Pointer[found]
	// own is what this controller has announced while it leads.
	own atomic.Pointer[notice]

	// unannounced is why this leader could not announce itself last; nil if it could.
	unannounced atomic.Pointer[error]
	// leaseSeen is when this standby last read a live lease, leaderSeen when the leader last responded.
	leaseSeen, leaderSeen atomic.Pointer[time.Time]
	heartbeats            heartbeats

	intake rest.Intake
	// served is closed when the listeners have ended.
	served chan struct{}

	mu sync.Mutex
	// news is closed when leading or leader changes.
	news chan struct{}
}

func runMember(ctx context.Context, cfg Config, db store.Shared, listeners map[net.Listener]*tls.Config, offer *offer) error {
	m := &member{cfg: cfg, db: db, listeners: listeners, offer: offer, news: make(chan struct{}), served: make(chan struct{}), intake: rest.NewIntake()}
	for _, t := range listeners {
		m.secure = m.secure || t != nil
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	g, gctx := errgroup.WithContext(ctx)
	for l, t := range listeners {
		serve(gctx, g, cfg, l, t, offer.beside(m.entrance(t != nil)), m.endStreams)
	}
	offer.serve(gctx, g, cfg, m.entrance(true), m.endStreams)
	var failed error
	go func() {
		failed = g.Wait()
		close(m.served)
	}()
	go m.introduceSoon(gctx)
	go m.sendHeartbeats(gctx)
	err := m.run(gctx)
	stop()
	<-m.served
	return errors.Join(err, failed)
}

// run stands by, leads, and stands by again, until the context ends.
func (m *member) run(ctx context.Context) error {
	process := ctx
	for {
		holder := uuid.NewString()
		if err := m.standBy(ctx, holder); err != nil {
			return nil // the context has ended
		}
		c, err := assemble(ctx, m.cfg, m.db, holder)
		if errors.Is(err, store.ErrHeld) {
			continue
		}
		if err != nil {
			return err
		}
		c.listeners = m.listeners
		err = c.lead(ctx, func(ctx context.Context, g *errgroup.Group) {
			g.Go(func() error { return replaced(ctx, c.eng) })
			g.Go(func() error { m.untilServed(ctx, process); return nil })
			g.Go(func() error { m.announce(ctx, c.eng); return nil })
			g.Go(func() error { m.watchControllers(ctx, c.eng); return nil })
			meet(ctx, c.eng)
			m.tell(c, nil)
		})
		m.tell(nil, nil)
		c.endStreams()
		if ctx.Err() != nil {
			return err
		}
		if !errors.Is(err, errReplaced) {
			return err
		}
		m.cfg.Log.Warn("another controller leads now; this one stands by")
	}
}

// meeting bounds how long a new leader waits for its satellites before it answers.
const meeting = time.Second

// meet waits until the satellites have been asked once: without their answers volumes would
// find no place, and nodes would count as offline.
func meet(ctx context.Context, eng *engine.Engine) {
	ctx, cancel := context.WithTimeout(ctx, meeting)
	defer cancel()
	_ = eng.Await(ctx, func(w *model.World) bool {
		for n := range w.Nodes.All {
			s, ok := w.NodeStatus.Get(n.Name)
			if !ok || s.Attempts == 0 && s.State != model.ConnOnline {
				return false
			}
		}
		return true
	})
}

// untilServed keeps the engine running for the calls that are still being served when this
// process ends.
func (m *member) untilServed(reign, process context.Context) {
	<-reign.Done()
	if process.Err() != nil {
		<-m.served
	}
}

// replaced waits until another controller has the lease.
func replaced(ctx context.Context, eng *engine.Engine) error {
	select {
	case <-ctx.Done():
		return nil
	case <-eng.Lost():
		return errReplaced
	}
}

// standBy watches the leader until this controller has the lease.
func (m *member) standBy(ctx context.Context, holder string) error {
	var watch store.Watch
	ttl := m.cfg.leaseTTL()
	failing := false
	for first := true; ; first = false {
		lease, text, err := m.db.Leader(ctx)
		now := time.Now()
		switch {
		case err != nil:
			if !failing && ctx.Err() == nil {
				m.cfg.Log.Error("look who leads", "err", err)
			}
		case watch.Gone(lease, now, ttl):
			if lease.Until.After(now) {
				now = lease.Until // its clock is ahead of ours
			}
			if _, err = m.db.Lead(ctx, holder, now, ttl); err == nil {
				m.cfg.Log.Info("this controller leads now")
				return nil
			}
			if !errors.Is(err, store.ErrHeld) {
				m.cfg.Log.Error("take the lease on the database", "err", err)
			}
		default:
			if first {
				m.cfg.Log.Info("another controller leads; this one stands by and passes calls on", "leader", lease.Holder)
			}
			m.leaseSeen.Store(&now)
			m.learn(lease, text)
		}
		failing = err != nil
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(lookEvery * (ttl / leaseTTLSeveral)):
		}
	}
}

// learn takes over how to reach the leader.
func (m *member) learn(lease store.Lease, text []byte) {
	n, err := parseNotice(text)
	if err != nil {
		m.cfg.Log.Error("what the leader has announced cannot be read", "leader", lease.Holder, "err", err)
		return
	}
	if old := m.leader.Load(); !n.equal(old) {
		m.tell(nil, n)
	}
}

// introduceSoon lets root of this host in as soon as there is a leader that can be told.
func (m *member) introduceSoon(ctx context.Context) {
	for {
		news := m.changed()
		if m.leading.Load() != nil {
			return // it has done so itself
		}
		if n := m.leader.Load(); n != nil {
			err := m.introduce(ctx, n)
			if err == nil {
				return
			}
			if ctx.Err() == nil {
				m.cfg.Log.Warn("root of this host is not known to the leading controller yet", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-news:
		case <-time.After(announceEvery):
		}
	}
}

// tell lets the calls that wait know who leads.
func (m *member) tell(c *Controller, leader *notice) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.leading.Store(c)
	m.leader.Store(leader)
	close(m.news)
	m.news = make(chan struct{})
}

func (m *member) changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.news
}

func (m *member) endStreams() {
	if c := m.leading.Load(); c != nil {
		c.endStreams()
	}
}

// announce keeps the others informed of how to reach this controller, whose addresses and
// certificate may change.
func (m *member) announce(ctx context.Context, eng *engine.Engine) {
	key := entropy.Bytes(32)
	var told uint64 // in which epoch
	for {
		lease := eng.Lease()
		own, err := m.ownNotice()
		if err == nil {
			own.Key = key
		}
		if err == nil && (lease.Epoch != told || !own.equal(m.own.Load())) {
			m.own.Store(own) // before anybody can call
			if err = m.db.Announce(ctx, lease, own.encode()); err == nil {
				told = lease.Epoch
			}
		}
		if err == nil {
			m.unannounced.Store(nil)
		} else if ctx.Err() == nil {
			told = 0
			m.unannounced.Store(&err)
			m.cfg.Log.Error("tell the other controllers how to reach this one", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(announceEvery):
		}
	}
}

// announceEvery is how often the leader looks whether it is reached otherwise.
const announceEvery = 2 * time.Second

// standingBy answers what is asked of this very process.
func (m *member) standingBy(w http.ResponseWriter, r *http.Request) (answered bool) {
	switch r.URL.Path {
	case "/health":
		if err := m.standbyHealth(time.Now()); err != nil {
			http.Error(w, "Services not running: "+err.Error(), http.StatusServiceUnavailable)
			return true
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if r.URL.Query().Has("verbose") {
			fmt.Fprintln(w, "This controller stands by: another one leads.")
		}
		return true
	case "/metrics":
		// The cluster's are those of the leader; they would count double.
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		return true
	}
	return false
}
