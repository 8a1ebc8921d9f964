package satlink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// sentInstruction identifies the last instruction that was sent for a resource.
type sentInstruction struct{ name, fingerprint string }

// session is the connection to one satellite. It reconnects whenever the connection breaks.
type session struct {
	m    *Manager
	node *model.Node
	// epoch is the controller's epoch when the session was created.
	epoch uint64
	// trust is the state of the certificates at that time.
	trust trust
	stop  context.CancelFunc

	mu   sync.Mutex
	peer link.Peer
	// dirtyResources holds the resources that may have changed. True forces a resend even without a change.
	dirtyResources map[string]bool
	poolsDirty     bool
	allDirty       bool
	filesDirty     atomic.Bool
	dirty          chan struct{}
	records        recordSync

	// The remaining fields are used only by the session's goroutine.
	sent          map[string]sentInstruction
	sentPools     map[string]wire.Pool
	sentTimeoutMS int64
	sentServices  wire.ServicesRequest
	sentFiles     string
	setNumber     uint64
	attempts      int
	// stalls counts the consecutive attempts in which the satellite completed the handshake but did not come online.
	stalls int
}

// trust holds the facts whose change invalidates the open connections to a satellite.
type trust struct {
	cluster string
	revoked bool
}

func trustOf(w *model.World, n *model.Node) (t trust) {
	if a := w.ClusterCA(); a != nil {
		t = trust{a.Cluster, w.IsRevoked(n.Identity)}
	}
	return t
}

func newSession(m *Manager, n *model.Node) *session {
	return &session{
		m:              m,
		node:           n,
		epoch:          m.cfg.Engine.Epoch(),
		trust:          trustOf(m.cfg.Engine.World(), n),
		stop:           func() {},
		dirtyResources: map[string]bool{},
		dirty:          make(chan struct{}, 1),
	}
}

func (s *session) markResource(name string) {
	s.mu.Lock()
	markDirty(s.dirtyResources, model.Key(name))
	s.mu.Unlock()
	s.wake()
}

// markDirty adds a resource to the set without clearing a pending resend.
func markDirty(resources map[string]bool, key string) {
	if _, marked := resources[key]; !marked {
		resources[key] = false
	}
}

// resendResource sends a resource's instruction again, even if it has not changed.
func (s *session) resendResource(name string) {
	s.mu.Lock()
	s.dirtyResources[model.Key(name)] = true
	s.mu.Unlock()
	s.wake()
}

func (s *session) markPools() {
	s.mu.Lock()
	s.poolsDirty = true
	s.mu.Unlock()
	s.wake()
}

func (s *session) markAll() {
	s.mu.Lock()
	s.poolsDirty, s.allDirty = true, true
	s.mu.Unlock()
	s.wake()
}

func (s *session) wake() {
	select {
	case s.dirty <- struct{}{}:
	default:
	}
}

// needsReconnect reports whether the node was recreated, readopted or revoked, or its address, the cluster's CA or
// the controller's epoch has changed. A satellite accepts a new epoch only in a handshake, with a certificate that
// was issued for it.
func (s *session) needsReconnect(n *model.Node) bool {
	if s.trust != trustOf(s.m.cfg.Engine.World(), n) {
		return true
	}
	readopted := n.HostReplacedAt != nil &&
		(s.node.HostReplacedAt == nil || !n.HostReplacedAt.Equal(*s.node.HostReplacedAt))
	if n.RecoveredFrom != s.node.RecoveredFrom || n.AwaitsRecovery != s.node.AwaitsRecovery {
		return true
	}
	if n.UUID != s.node.UUID || readopted || s.epoch != s.m.cfg.Engine.Epoch() {
		return true
	}
	a, _ := s.node.SatelliteAddress()
	b, _ := n.SatelliteAddress()
	return a != b
}

func (s *session) onlinePeer() (link.Peer, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.peer, s.peer != nil
}

// pause sleeps for wait, and returns false if ctx is canceled.
func pause(ctx context.Context, wait time.Duration) bool {
	if wait <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(wait):
		return true
	}
}

func (s *session) run(ctx context.Context) {
	wait := time.Duration(0)
	for failures := 1; ; failures++ {
		if !pause(ctx, wait) {
			return
		}
		began := s.m.cfg.Now()
		err := s.runOnce(ctx)
		s.mu.Lock()
		s.peer = nil
		s.mu.Unlock()
		if ctx.Err() != nil {
			return
		}
		status := stateOf(s.addLeaseError(s.checkRefusal(ctx, err)))
		s.setState(ctx, status, nil)
		if status.state == model.ConnQuarantined {
			s.m.cfg.Log.Error("quarantined a satellite", "node", s.node.Name, "reason", status.reason)
			return // the manager keeps the session, so that only a reconnect starts another
		}
		s.attempts++
		if s.m.cfg.Now().Sub(began) > maxReconnectDelay {
			failures = 1
		}
		wait = workqueue.Doubling(failures, 500*time.Millisecond, maxReconnectDelay)
	}
}

// addLeaseError adds an expired lease to the causes of err. If this controller was stalled for long enough to
// lose its lease, every satellite appears unresponsive although none of them is at fault.
func (s *session) addLeaseError(err error) error {
	if lease := s.m.cfg.Engine.CanInstruct(); errors.Is(lease, engine.ErrLeaseExpired) && !errors.Is(err, lease) {
		return fmt.Errorf("%w, and %w", err, lease)
	}
	return err
}

// connStatus is the state of a connection, with its reason and a correction.
type connStatus struct {
	state       model.ConnState
	reason, fix string
}

func stateOf(err error) connStatus {
	if v, ok := errors.AsType[violationError](err); ok {
		return connStatus{model.ConnQuarantined, truncate(v.Error()), ""}
	}
	var r *link.RefusedError
	if errors.As(err, &r) && r.State != "" {
		return connStatus{model.ConnState(r.State), r.Error(), r.Problem.Correction}
	}
	return connStatus{model.ConnOffline, truncate(err.Error()), ""}
}

// runOnce connects, sends the complete desired state and then all changes. It returns the error that ended
// the session.
func (s *session) runOnce(ctx context.Context) error {
	if err := s.m.cfg.Engine.CanInstruct(); err != nil {
		return err
	}
	if s.trust.revoked {
		return revokedError(s.node.Name)
	}
	peer, err := s.m.cfg.Dial(s.node)
	if err != nil {
		return err
	}
	defer peer.Close()
	fence := s.m.fence()
	began := s.m.cfg.Now()
	welcome, err := peer.Hello(ctx, wire.Hello{Fence: fence, Version: wire.Version, MinVersion: wire.MinVersion,
		Program: s.m.cfg.Program, Node: s.node.Name, NodeUUID: s.node.UUID})
	s.m.recordDuration("Hello", s.node.Name, began)
	if err != nil {
		return err
	}
	if err := s.checkRecovered(ctx, welcome); err != nil {
		return err
	}
	if err := s.m.checkStamp(ctx, s.node.Name, welcome.Stamp); err != nil {
		return err
	}
	if err := checkWelcome(s.m.cfg.Engine.World(), s.node.Name, &welcome); err != nil {
		return err
	}
	host := hostInfo(welcome)
	status := connStatus{state: model.ConnConnected, reason: "the satellite is receiving its desired state"}
	s.stalls++
	if s.stalls > maxStalls {
		// Requests and rules wait for a connecting node, and must not do so forever.
		status = connStatus{state: model.ConnOffline, reason: "the satellite responds, but does not come online"}
	}
	s.setState(ctx, status, host)
	if err := s.certify(ctx, welcome); err != nil {
		return err
	}
	s.setNumber = welcome.SetNumber
	if err := s.sendFull(ctx, peer, fence); err != nil {
		return fmt.Errorf("cannot send the desired state: %w", err)
	}
	s.mu.Lock()
	s.peer = peer
	s.mu.Unlock()
	return s.stream(ctx, peer, fence, host)
}

func (s *session) stream(ctx context.Context, peer link.Peer, fence wire.Fence, host *model.HostInfo) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(nil)
	first := make(chan struct{})
	var once sync.Once
	silent := time.AfterFunc(firstReportTimeout, func() { cancel(errors.New("the satellite sends only heartbeats")) })
	defer silent.Stop()
	wg.Go(func() {
		err := peer.Watch(ctx, fence, func(rep wire.Report) {
			if rep.Heartbeat {
				if err := s.m.cfg.Engine.CanInstruct(); err != nil && !s.m.cfg.Engine.IsRenewalLate() {
					cancel(err)
				}
				return
			}
			silent.Stop()
			if err := s.applyReport(ctx, rep); err != nil {
				cancel(err)
				return
			}
			once.Do(func() { close(first) })
		})
		cancel(fmt.Errorf("report stream: %w", err))
	})
	wg.Go(func() { cancel(s.pingLoop(ctx, peer, fence)) })
	select {
	case <-first:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	s.attempts, s.stalls = 0, 0
	s.setState(ctx, connStatus{state: model.ConnOnline}, host)
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.dirty:
			if err := s.sendChanges(ctx, peer, fence); err != nil {
				return fmt.Errorf("cannot send a change to the satellite: %w", cmp.Or(context.Cause(ctx), err))
			}
		}
	}
}

func (s *session) pingLoop(ctx context.Context, peer link.Peer, fence wire.Fence) error {
	t := time.NewTicker(pingInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
			if err := peer.Ping(ctx, fence); err != nil {
				return fmt.Errorf("ping: %w", err)
			}
		}
	}
}
