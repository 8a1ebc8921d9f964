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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// waitForLeader is how long a call waits while nobody leads.
const waitForLeader = 15 * time.Second

// entrance is the API of this cluster, whoever leads.
func (m *member) entrance(secure bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, from := m.leads(), r.Header.Get(headerFrom)
		if c != nil && isStream(r) {
			ctx, cancel := whileCurrent(r.Context(), c.eng)
			defer cancel()
			r = r.WithContext(ctx)
		}
		switch {
		case from != "" && (c == nil || m.own.Load() == nil):
			// Who passed it on looks for the leader again.
			w.Header().Set(v1.HeaderStandby, "true")
			w.WriteHeader(http.StatusServiceUnavailable)
		case from != "":
			m.behalf(c, w, r)
		case c != nil:
			c.entrance(secure).ServeHTTP(w, r)
		case m.standingBy(w, r):
		case m.lapsed():
			unavailable(w, engine.ErrRanOut)
		case m.secure && !secure:
			sendTo(w, r, securePort(m.listeners))
		default:
			m.forward(w, r, secure)
		}
	})
}

// leads is this process's controller if it holds a valid lease. Without a valid lease its state may be
// stale, revoked tokens included.
func (m *member) leads() *Controller {
	if c := m.leading.Load(); c != nil && c.eng.Current() == nil {
		return c
	}
	return nil
}

// lapsed reports whether this controller has led, and does not know yet who leads now.
func (m *member) lapsed() bool {
	c := m.leading.Load()
	return c != nil && errors.Is(c.eng.Current(), engine.ErrRanOut)
}

func isStream(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "text/event-stream") || strings.Contains(r.URL.Path, "/events/")
}

// whileCurrent returns a context that ends with the lease, so that an open stream does not look live.
func whileCurrent(ctx context.Context, eng *engine.Engine) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for eng.Current() == nil && pause(ctx, lookEvery, nil) {
		}
	}()
	return ctx, cancel
}

// unavailable refuses a request that was not executed because no leader is known.
func unavailable(w http.ResponseWriter, cause error) {
	w.Header().Set(v1.HeaderStandby, "true")
	answer(w, apierror.New(v1.FailUnknownError, "This controller cannot reach a leader. Nothing was changed.").
		Because("%v", cause).WithStatus(http.StatusServiceUnavailable).
		Fix("Use another controller, or check that the controllers reach their database and each other."))
}

// behalf serves what another controller passes on.
func (m *member) behalf(c *Controller, w http.ResponseWriter, r *http.Request) {
	own := m.own.Load()
	original, err := own.original(r)
	if err != nil {
		answer(w, apierror.New(v1.FailAccessDeniedCommand, "The call is refused.").Because("%v", err).
			Fix("See whether the clocks and the database of all controllers are the same.").WithStatus(http.StatusForbidden))
		return
	}
	if !ownCall(original) {
		c.api.ServeHTTP(w, original)
		return
	}
	switch r.URL.Path {
	case pathLeader:
		m.heartbeats.note(r.URL.Query().Get(queryStandby), time.Now())
		// The caller has to know that it speaks to the leader before it sends what is secret.
		_, _ = io.WriteString(w, own.sign(r.URL.RawQuery))
	case pathToken:
		m.takeToken(c, w, r)
	default:
		http.NotFound(w, r)
	}
}

// forward passes a call on to the leader, and waits for one where there is none.
func (m *member) forward(w http.ResponseWriter, r *http.Request, secure bool) {
	body, free, err := m.intake.Read(w, r)
	if err != nil {
		answer(w, err)
		return
	}
	defer free()
	limit := time.NewTimer(waitForLeader)
	defer limit.Stop()
	for {
		news := m.changed()
		in := r.Clone(r.Context())
		in.Body, in.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		if len(body) == 0 {
			in.Body = http.NoBody
		}
		if c := m.leads(); c != nil {
			c.entrance(secure).ServeHTTP(w, in)
			return
		}
		err := errNoLeader
		if n := m.leader.Load(); n != nil {
			if err = m.pass(w, in, n, news); err == nil {
				return
			}
		}
		if r.Context().Err() != nil {
			return
		}
		if !again(r, err) {
			answer(w, apierror.New(v1.FailUnknownError, "It is not known whether the change was made: the leading controller is gone.").Because("%v", err).
				Fix("Look at the object and repeat the command if it has not changed.").WithStatus(http.StatusBadGateway))
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-news:
		case <-time.After(lookEvery):
		case <-limit.C:
			unavailable(w, err)
			return
		}
	}
}

var (
	errNoLeader = errors.New("there is no leader")
	errStandby  = errors.New("the controller that led does not lead any more")
)

// again tells whether a call that has failed can be made again without making a change twice.
func again(r *http.Request, err error) bool {
	if errors.Is(err, errNoLeader) || errors.Is(err, errStandby) || r.Method == http.MethodGet || r.Method == http.MethodHead {
		return true
	}
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// pass passes a call on. An error means that the client has got no answer yet.
func (m *member) pass(w http.ResponseWriter, r *http.Request, n *notice, news <-chan struct{}) error {
	base, way, err := m.find(r.Context(), n)
	if err != nil {
		return errors.Join(errNoLeader, err)
	}
	// A leader whose machine is gone answers nothing, not even that.
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	go func() {
		for {
			select {
			case <-news:
			case <-ctx.Done():
				return
			}
			news = m.changed()
			if now := m.leader.Load(); now == nil || !bytes.Equal(now.Key, n.Key) {
				cancel(errReplaced) // the change may have been made
				return
			}
		}
	}()
	var failed error
	p := httputil.ReverseProxy{
		Transport: way, FlushInterval: -1,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(base)
			p.Out.Host = p.In.Host
			n.vouch(p.Out, p.In)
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

// answer writes a fault as the API does.
func answer(w http.ResponseWriter, err error) {
	f, ok := apierror.As(err)
	if !ok {
		f = apierror.New(v1.FailUnknownError, "%v", err)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(f.HTTPStatus())
	_ = json.NewEncoder(w).Encode([]v1.ApiCallRc{f.RC()}) // the client may be gone
}
