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

// leaderWaitTimeout is how long a request waits while there is no leader.
const leaderWaitTimeout = 15 * time.Second

// handler serves the API on a leader, and forwards requests on a standby.
func (m *member) handler(secure bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, from := m.activeLeader(), r.Header.Get(headerFrom)
		if c != nil && isStream(r) {
			ctx, cancel := cancelOnLeaseLoss(r.Context(), c.eng)
			defer cancel()
			r = r.WithContext(ctx)
		}
		switch {
		case from != "" && (c == nil || m.published.Load() == nil):
			// The controller that forwarded the request will look for the leader again.
			w.Header().Set(v1.HeaderStandby, "true")
			w.WriteHeader(http.StatusServiceUnavailable)
		case from != "":
			m.serveForwarded(c, w, r)
		case c != nil:
			c.handler(secure).ServeHTTP(w, r)
		case m.serveLocal(w, r):
			// serveLocal has written the response.
		case m.leaseExpired():
			writeUnavailable(w, engine.ErrLeaseExpired)
		case m.secure && !secure:
			redirect(w, r, securePort(m.listeners))
		default:
			m.forward(w, r, secure)
		}
	})
}

// activeLeader returns this process's controller if it holds a valid lease, and nil otherwise. Without a
// valid lease its state may be stale, including which tokens are revoked.
func (m *member) activeLeader() *Controller {
	if c := m.leading.Load(); c != nil && c.eng.CheckCurrent() == nil {
		return c
	}
	return nil
}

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
		for eng.CheckCurrent() == nil && pause(ctx, leaderPollInterval, nil) {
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

// serveForwarded serves a request from another controller.
func (m *member) serveForwarded(c *Controller, w http.ResponseWriter, r *http.Request) {
	published := m.published.Load()
	original, err := published.verifyRequest(r)
	if err != nil {
		writeError(w, apierror.New(v1.FailAccessDeniedCommand, "The forwarded request was rejected.").
			Because("%v", err).
			Fix("Check that all controllers use the same database and that their clocks are synchronized.").
			WithStatus(http.StatusForbidden))
		return
	}
	if !isControllerRequest(original) {
		c.api.ServeHTTP(w, original)
		return
	}
	switch r.URL.Path {
	case pathLeader:
		m.heartbeats.record(r.URL.Query().Get(queryStandby), time.Now())
		// The standby verifies this signature before it sends any secret.
		_, _ = io.WriteString(w, published.sign(r.URL.RawQuery))
	case pathToken:
		m.acceptRootToken(c, w, r)
	default:
		http.NotFound(w, r)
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
	limit := time.NewTimer(leaderWaitTimeout)
	defer limit.Stop()
	for {
		leaderChanged := m.leaderChangedChan()
		in := r.Clone(r.Context())
		in.Body, in.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		if len(body) == 0 {
			in.Body = http.NoBody
		}
		if c := m.activeLeader(); c != nil {
			c.handler(secure).ServeHTTP(w, in)
			return
		}
		err := errNoLeader
		if n := m.leader.Load(); n != nil {
			if err = m.proxy(w, in, n, leaderChanged); err == nil {
				return
			}
		}
		if r.Context().Err() != nil {
			return
		}
		if !canRetry(r, err) {
			writeError(w, apierror.New(v1.FailUnknownError,
				"It is not known whether the change was made: the connection to the leader was lost.").
				Because("%v", err).
				Fix("Check the object, and retry the command if it has not changed.").WithStatus(http.StatusBadGateway))
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-leaderChanged:
		case <-time.After(leaderPollInterval):
		case <-limit.C:
			writeUnavailable(w, err)
			return
		}
	}
}

var (
	errNoLeader = errors.New("there is no leader")
	errStandby  = errors.New("the controller is no longer the leader")
)

// canRetry reports whether a failed request can be sent again without applying a change twice.
func canRetry(r *http.Request, err error) bool {
	notExecuted := errors.Is(err, errNoLeader) || errors.Is(err, errStandby)
	if notExecuted || r.Method == http.MethodGet || r.Method == http.MethodHead {
		return true
	}
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// proxy forwards a request once. If it returns an error, nothing has been written to the client.
func (m *member) proxy(w http.ResponseWriter, r *http.Request, n *leaderInfo, leaderChanged <-chan struct{}) error {
	base, transport, err := m.findLeader(r.Context(), n)
	if err != nil {
		return errors.Join(errNoLeader, err)
	}
	// A leader whose host has failed never closes the connection, so cancel when the leader changes.
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	go func() {
		for {
			select {
			case <-leaderChanged:
			case <-ctx.Done():
				return
			}
			leaderChanged = m.leaderChangedChan()
			if now := m.leader.Load(); now == nil || !bytes.Equal(now.Key, n.Key) {
				cancel(errReplaced) // the change may have been made
				return
			}
		}
	}()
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
