package server

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// service is a function that runs in the background until it is stopped or fails.
type service struct {
	cancel context.CancelFunc
	// done is closed when the function has returned err.
	done chan struct{}
	err  error
}

func startService(ctx context.Context, run func(context.Context) error) *service {
	ctx, cancel := context.WithCancel(ctx)
	s := &service{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(s.done)
		s.err = run(ctx)
	}()
	return s
}

func (s *service) stop() error {
	s.cancel()
	<-s.done
	if errors.Is(s.err, context.Canceled) {
		return nil
	}
	return s.err
}

const (
	// successorTimeout is how long a former leader keeps its listeners open while no successor is ready.
	successorTimeout = 2 * time.Second
	// lingerTime lets the standbys learn of the successor before the former leader closes their connections.
	lingerTime = 250 * time.Millisecond
)

// shutDown stops the API and the role. A leader with standbys hands over first, and meanwhile rejects forwarded
// requests in a way that is safe to retry. If it closed its connections instead, the standbys could not know
// whether the requests on them were executed.
func (m *member) shutDown(ctx context.Context, api, role *service) error {
	m.stopping.Store(true)
	if m.activeLeader() == nil || len(m.heartbeats.since(time.Now().Add(-m.cfg.leaseTTL()))) == 0 {
		// The requests in flight need the engine, or the address of the leader.
		return errors.Join(api.stop(), role.stop())
	}
	m.cfg.Log.Info("handing over to a standby")
	m.drainWrites(ctx)
	err := role.stop()
	m.awaitSuccessor(ctx)
	return errors.Join(err, api.stop())
}

// admit returns this process's controller if it may serve a request, and nil otherwise. The caller calls done
// when it has served the request.
func (m *member) admit(r *http.Request) (c *Controller, done func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c = m.activeLeader(); c == nil || isRead(r) {
		return c, func() {}
	}
	m.writes.Add(1)
	return c, m.writes.Done
}

// drainWrites stops admitting requests, and waits for the admitted changes. Standbys retry reads on the successor.
func (m *member) drainWrites(ctx context.Context) {
	m.mu.Lock()
	m.handingOver.Store(true)
	m.mu.Unlock()
	drained := make(chan struct{})
	go func() {
		m.writes.Wait()
		close(drained)
	}()
	pause(ctx, drainTimeout, drained)
}

// awaitSuccessor waits until another controller leads, so that the requests that wait here can be forwarded.
func (m *member) awaitSuccessor(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, successorTimeout)
	defer cancel()
	for m.leader.Load() == nil && pause(ctx, urgentPollInterval, nil) {
		_, _ = m.pollLeader(ctx) // retried until the timeout
	}
	pause(ctx, lingerTime, nil)
}
