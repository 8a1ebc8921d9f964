package server

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/api/rest"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// flakyStore is a shared database that can be made unreachable, or made to reject the leader's connection
// information.
type flakyStore struct {
	store.Store
	unreachable, rejectPublish atomic.Bool
}

var errUnreachable = errors.New("no route to the database")

func (s *flakyStore) Lead(ctx context.Context, holder string, now time.Time, ttl time.Duration) (store.Lease, error) {
	if s.unreachable.Load() {
		return store.Lease{}, errUnreachable
	}
	return s.Store.Lead(ctx, holder, now, ttl)
}

func (s *flakyStore) Leader(context.Context) (store.Lease, []byte, error) {
	if s.unreachable.Load() {
		return store.Lease{}, nil, errUnreachable
	}
	return store.Lease{}, nil, nil
}

func (s *flakyStore) PublishNotice(context.Context, store.Lease, []byte) error {
	if s.rejectPublish.Load() {
		return errors.New("address family not supported by protocol")
	}
	return nil
}

func (s *flakyStore) Advance(context.Context, store.Lease, uint64, uint64) (store.Lease, uint64, error) {
	return store.Lease{}, 0, errors.ErrUnsupported
}

// runTestMember runs a member in simulated time until the test ends.
func runTestMember(t *testing.T, db store.Shared) *member {
	cfg := Config{HA: true, Log: slog.New(slog.DiscardHandler), Access: authn.Config{Mode: authz.Open}}
	m := &member{
		cfg:              cfg,
		db:               db,
		leaderChanged:    make(chan struct{}),
		listenersStopped: make(chan struct{}),
		bodies:           rest.NewBodyBuffer(),
	}
	close(m.listenersStopped)
	var g errgroup.Group
	g.Go(func() error { return m.run(t.Context()) })
	t.Cleanup(func() { _ = g.Wait() })
	time.Sleep(leaseTTLHA)
	return m
}

func statusOf(m *member, path string) int {
	w := httptest.NewRecorder()
	m.handler(false).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil))
	return w.Code
}

func controllerAlerts(m *member) (text string) {
	for _, n := range alerts.Status(m.activeLeader().eng.World()).Alerts {
		if n.Kind == v1.AlertController {
			text += n.Message + n.Cause
		}
	}
	return text
}

func TestLeaderWithoutLeaseServesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &flakyStore{Store: mem.New()}
		m := runTestMember(t, db)
		for _, want := range []int{http.StatusOK, http.StatusServiceUnavailable, http.StatusOK} {
			db.unreachable.Store(want != http.StatusOK)
			time.Sleep(leaseTTLHA)
			began := time.Now()
			for _, path := range []string{"/v1/nodes", "/health"} {
				if got := statusOf(m, path); got != want || time.Since(began) > 0 {
					t.Errorf("%s: got %d after %s, want %d immediately", path, got, time.Since(began), want)
				}
			}
		}
	})
}

func TestStreamEndsWithTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &flakyStore{Store: mem.New()}
		m := runTestMember(t, db)
		var status atomic.Int64
		go func() { status.Store(int64(statusOf(m, "/v1/events/nodes"))) }()
		time.Sleep(time.Minute)
		if status.Load() != 0 {
			t.Fatalf("the stream ended early with status %d", status.Load())
		}
		db.unreachable.Store(true)
		time.Sleep(2 * leaseTTLHA)
		if status.Load() == 0 {
			t.Error("the stream is still open")
		}
	})
}

func TestStandbyWithoutLeaderIsUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &flakyStore{Store: mem.New()}
		db.unreachable.Store(true)
		if got := statusOf(runTestMember(t, db), "/health"); got != http.StatusServiceUnavailable {
			t.Errorf("/health: %d", got)
		}
	})
}

func TestFailureToPublishAddressIsAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &flakyStore{Store: mem.New()}
		db.rejectPublish.Store(true)
		m := runTestMember(t, db)
		if text := controllerAlerts(m); !strings.Contains(text, "address family") {
			t.Errorf("alerts: %q", text)
		}
		db.rejectPublish.Store(false)
		time.Sleep(2 * publishInterval)
		if text := controllerAlerts(m); text != "" {
			t.Errorf("alerts after the address was published: %q", text)
		}
	})
}

func TestSilentStandbyIsAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := runTestMember(t, &flakyStore{Store: mem.New()})
		m.heartbeats.record("bravo", time.Now())
		time.Sleep(heartbeatTimeout / 2)
		if text := controllerAlerts(m); text != "" {
			t.Errorf("alerts with a live standby: %q", text)
		}
		time.Sleep(heartbeatTimeout)
		if text := controllerAlerts(m); !strings.Contains(text, "bravo is unreachable") {
			t.Errorf("alerts: %q", text)
		}
		// Apply the correction that the alert suggests.
		w, body := httptest.NewRecorder(), strings.NewReader(`{"delete_props":["bravo"]}`)
		r := httptest.NewRequest(http.MethodPut, "http://127.0.0.1/v1/key-value-store/"+model.ControllerRegistry, body)
		m.handler(false).ServeHTTP(w, r)
		time.Sleep(2 * heartbeatInterval)
		if text := controllerAlerts(m); text != "" {
			t.Errorf("alerts after the removal (%s): %q", w.Body, text)
		}
	})
}
