package server

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// leaderWaitTimeout is how long a request waits while there is no leader.
	leaderWaitTimeout = 15 * time.Second
	// forwardRetryInterval is how often a waiting request tries the same leader again.
	forwardRetryInterval = 100 * time.Millisecond
	// replacedGrace is how long a former leader may take to complete its responses.
	replacedGrace = 500 * time.Millisecond
)

// handler serves the API on a leader, and forwards requests on a standby.
func (m *member) handler(secure bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(headerFrom) != "" {
			m.serveForwarded(w, r)
			return
		}
		if m.stopping.Load() {
			// Otherwise the connection may be closed just as the client sends its next request.
			w.Header().Set("Connection", "close")
		}
		switch {
		case m.serveAsLeader(w, r, func(c *Controller) http.Handler { return c.handler(secure) }):
			// The call has served it.
		case m.serveLocal(w, r): // the call has served it
		case m.secure && !secure:
			redirect(w, r, securePort(m.listeners))
		default:
			m.forward(w, r, secure)
		}
	})
}

// serveAsLeader serves a request with one of the controller's handlers, and reports whether it could, that is,
// whether this controller is the active leader.
func (m *member) serveAsLeader(w http.ResponseWriter, r *http.Request, handler func(*Controller) http.Handler) bool {
	c, done := m.admit(r)
	defer done()
	if c == nil {
		return false
	}
	if isStream(r) {
		ctx, cancel := cancelOnLeaseLoss(r.Context(), c.eng)
		defer cancel()
		r = r.WithContext(ctx)
	}
	handler(c).ServeHTTP(w, r)
	return true
}

// activeLeader returns this process's controller if it holds a valid lease, and nil otherwise. Without a
// valid lease its state may be stale, including which tokens are revoked.
func (m *member) activeLeader() *Controller {
	if c := m.leading.Load(); c != nil && c.eng.CheckCurrent() == nil && !m.handingOver.Load() {
		return c
	}
	return nil
}

// leaseOverdue reports whether the lease has been expired for too long to let requests wait for its renewal.
func (m *member) leaseOverdue() bool {
	c := m.leading.Load()
	return c != nil && c.eng.IsRenewalOverdue()
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// leaseExpired reports whether this controller was the leader and does not know yet who leads now.
func (m *member) leaseExpired() bool {
	c := m.leading.Load()
	return c != nil && errors.Is(c.eng.CheckCurrent(), engine.ErrLeaseExpired)
}

func isStream(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "text/event-stream") || strings.Contains(r.URL.Path, "/events/")
}

// cancelOnLeaseLoss returns a context that is canceled when the lease is lost, so that an open stream does not
// appear to be live.
func cancelOnLeaseLoss(ctx context.Context, eng *engine.Engine) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for eng.CheckCurrent() == nil && pause(ctx, forwardRetryInterval, nil) {
		}
	}()
	return ctx, cancel
}

// writeUnavailable rejects a request that was not executed because no leader is known.
func writeUnavailable(w http.ResponseWriter, cause error) {
	w.Header().Set(v1.HeaderStandby, "true")
	writeError(w, apierror.New(v1.FailUnknownError, "This controller cannot reach a leader. Nothing was changed.").
		Because("%v", cause).WithStatus(http.StatusServiceUnavailable).
		Fix("Use another controller, or check that the controllers can reach their database and each other."))
}

// rejectAsStandby makes the controller that forwarded a request look for the leader again.
func rejectAsStandby(w http.ResponseWriter) {
	w.Header().Set(v1.HeaderStandby, "true")
	w.WriteHeader(http.StatusServiceUnavailable)
}

// serveForwarded serves a request from another controller.
func (m *member) serveForwarded(w http.ResponseWriter, r *http.Request) {
	published := m.published.Load()
	if published == nil || m.leading.Load() == nil {
		rejectAsStandby(w)
		return
	}
	original, err := published.verifyRequest(r)
	if err != nil {
		// The sender may still have the key of an earlier term of this controller.
		w.Header().Set(v1.HeaderStandby, "true")
		writeError(w, apierror.New(v1.FailAccessDeniedCommand, "The forwarded request was rejected.").
			Because("%v", err).Fix("Check that all controllers use the same database.").
			WithStatus(http.StatusForbidden))
		return
	}
	handler := func(c *Controller) http.Handler { return c.api }
	if isControllerRequest(original) {
		switch query := r.URL.Query(); r.URL.Path {
		case pathLeader:
			// This needs no valid lease: it shows the standbys that the leader is alive.
			m.heartbeats.record(query.Get(queryStandby), query.Has(queryLoading), time.Now())
			// The standby verifies this signature before it sends any secret.
			_, _ = io.WriteString(w, published.sign(r.URL.RawQuery))
			return
		case pathToken:
			handler = rootTokenHandler
		case pathHistory:
			handler = historyHandler
		default:
			http.NotFound(w, r)
			return
		}
	}
	if !m.serveAsLeader(w, original, handler) {
		rejectAsStandby(w)
	}
}

// forward sends a request to the leader. If there is no leader, it waits for one.
func (m *member) forward(w http.ResponseWriter, r *http.Request, secure bool) {
	body, free, err := m.bodies.Read(w, r)
	if err != nil {
		writeError(w, err)
		return
	}
	defer free()
	for deadline := time.Now().Add(leaderWaitTimeout); ; {
		leaderChanged := m.leaderChangedChan()
		in := r.Clone(r.Context())
		// With GetBody, the transport repeats a request that a closing connection has provably not delivered.
		in.GetBody = func() (io.ReadCloser, error) { return bodyReader(body), nil }
		in.Body, in.ContentLength = bodyReader(body), int64(len(body))
		if m.serveAsLeader(w, in, func(c *Controller) http.Handler { return c.handler(secure) }) {
			return
		}
		if m.leaseOverdue() {
			writeUnavailable(w, engine.ErrLeaseExpired)
			return
		}
		err := m.proxy(w, in)
		switch {
		case err == nil, r.Context().Err() != nil:
			return
		case !canRetry(r, err):
			writeError(w, apierror.New(v1.FailUnknownError,
				"It is not known whether the change was made: the connection to the leader was lost.").
				Because("%v", err).
				Fix("Check the object, and retry the command if it has not changed.").WithStatus(http.StatusBadGateway))
			return
		case time.Now().After(deadline):
			writeUnavailable(w, err)
			return
		case !m.awaitLeader(r.Context(), leaderChanged):
			return
		}
	}
}

func bodyReader(body []byte) io.ReadCloser {
	if len(body) == 0 {
		return http.NoBody
	}
	return io.NopCloser(bytes.NewReader(body))
}

// awaitLeader waits before a request is tried again. It returns false if ctx is canceled.
func (m *member) awaitLeader(ctx context.Context, leaderChanged <-chan struct{}) bool {
	m.waiting.Add(1)
	defer m.waiting.Add(-1)
	select {
	case m.pollNow <- struct{}{}:
	default:
	}
	return pause(ctx, forwardRetryInterval, leaderChanged)
}

var (
	errNoLeader = errors.New("there is no leader")
	errStandby  = errors.New("the controller is no longer the leader")
)

// canRetry reports whether a failed request can be sent again without applying a change twice.
func canRetry(r *http.Request, err error) bool {
	notExecuted := errors.Is(err, errNoLeader) || errors.Is(err, errStandby)
	if notExecuted || isRead(r) {
		return true
	}
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// untilReplaced returns a context that is canceled shortly after n has ceased to be the leader, because a
// leader whose host has failed never closes its connections.
func (m *member) untilReplaced(ctx context.Context, n *leaderInfo) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for {
			leaderChanged := m.leaderChangedChan()
			if !n.isSameTerm(m.leader.Load()) {
				pause(ctx, replacedGrace, nil)
				cancel(errReplaced) // a change may have been made
				return
			}
			select {
			case <-leaderChanged:
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// proxy forwards a request once. If it returns an error, nothing has been written to the client.
func (m *member) proxy(w http.ResponseWriter, r *http.Request) error {
	n := m.leader.Load()
	if n == nil {
		return errNoLeader
	}
	ctx, cancel := m.untilReplaced(r.Context(), n)
	defer cancel()
	base, transport, err := m.findLeader(ctx, n)
	if err != nil {
		return errors.Join(errNoLeader, err)
	}
	var failed error
	p := httputil.ReverseProxy{
		Transport: transport, FlushInterval: -1,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(base)
			p.Out.Host = p.In.Host
			n.signRequest(p.Out, p.In)
		},
		ModifyResponse: func(resp *http.Response) error {
			if resp.Header.Get(v1.HeaderStandby) != "" {
				return errStandby
			}
			return nil
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) { failed = err },
	}
	p.ServeHTTP(w, r.WithContext(ctx))
	return failed
}

// writeError writes an error in the format of the API.
func writeError(w http.ResponseWriter, err error) {
	f, ok := apierror.As(err)
	if !ok {
		f = apierror.New(v1.FailUnknownError, "%v", err)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(f.HTTPStatus())
	_ = json.NewEncoder(w).Encode([]v1.ApiCallRc{f.RC()}) // the client may have disconnected
}
