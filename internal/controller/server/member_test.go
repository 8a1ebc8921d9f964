package server

import (
	"context"
	"errors"
	"fmt"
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
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/mem"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// flakyStore is a shared database that can be made unreachable, or made to reject the leader's connection
// information.
type flakyStore struct {
	*mem.Store
	unreachable, rejectPublish atomic.Bool
}

var errUnreachable = errors.New("no route to the database")

func (s *flakyStore) ChangeLease(
	ctx context.Context, change func(store.Lease) (store.Lease, error),
) (store.Lease, error) {
	if s.unreachable.Load() {
		return store.Lease{}, errUnreachable
	}
	return s.Store.ChangeLease(ctx, change)
}

func (s *flakyStore) Leader(ctx context.Context) (store.Lease, []byte, error) {
	if s.unreachable.Load() {
		return store.Lease{}, nil, errUnreachable
	}
	return s.Store.Leader(ctx)
}

func (s *flakyStore) PublishNotice(ctx context.Context, l store.Lease, notice []byte) error {
	if s.rejectPublish.Load() {
		return errors.New("address family not supported by protocol")
	}
	return s.Store.PublishNotice(ctx, l, notice)
}

// runTestMember runs a member in simulated time until the test ends.
func runTestMember(t *testing.T, db store.Shared) *member {
	m := newMember(Config{HA: true, Log: slog.New(slog.DiscardHandler), Access: authn.Config{Mode: authz.Open}}, db)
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
	for _, n := range status.Cluster(m.activeLeader().eng.World()).Alerts {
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
			time.Sleep(leaseTTLHA + engine.LeaseGrace)
			began := time.Now()
			for _, path := range []string{"/v1/nodes", "/health"} {
				if got := statusOf(m, path); got != want || time.Since(began) > 0 {
					t.Errorf("%s: got %d after %s, want %d immediately", path, got, time.Since(began), want)
				}
			}
		}
	})
}

func TestRequestWaitsForLateRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &flakyStore{Store: mem.New()}
		m := runTestMember(t, db)
		db.unreachable.Store(true)
		time.Sleep(leaseTTLHA)
		time.AfterFunc(time.Second, func() { db.unreachable.Store(false) })
		began := time.Now()
		if got := statusOf(m, "/v1/nodes"); got != http.StatusOK || time.Since(began) < time.Second {
			t.Errorf("got %d after %s, want 200 after the renewal", got, time.Since(began))
		}
	})
}

// TestStallAndFailover cuts the leader off from the database, at every point of its renewal cycle.
func TestStallAndFailover(t *testing.T) {
	for offset := time.Duration(0); offset < leaseTTLHA/engine.RenewalsPerTTL; offset += 60 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			disk := mem.NewDisk()
			db := &flakyStore{Store: disk.Open()}
			leader, standby := runTestMember(t, db), runTestMember(t, disk.Open())
			time.Sleep(offset)
			db.unreachable.Store(true)
			time.Sleep(time.Second)
			db.unreachable.Store(false)
			time.Sleep(2 * leaseTTLHA)
			if leader.activeLeader() == nil {
				t.Fatalf("offset %s: a stall as long as the lease caused a failover", offset)
			}
			db.unreachable.Store(true)
			for stalled := time.Now(); standby.activeLeader() == nil; time.Sleep(time.Millisecond) {
				if time.Since(stalled) > 2*time.Second {
					t.Fatalf("offset %s: no failover", offset)
				}
			}
			if leader.activeLeader() != nil {
				t.Errorf("offset %s: two controllers serve requests", offset)
			}
		})
	}
}

func TestStandbyLeavesLeaseToResponsiveLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mem.NewDisk()
		db := &flakyStore{Store: disk.Open()}
		runTestMember(t, db)
		standby := runTestMember(t, disk.Open())
		db.unreachable.Store(true)
		stalled := time.Now()
		for ; standby.activeLeader() == nil && time.Since(stalled) < time.Minute; time.Sleep(time.Millisecond) {
			standby.leaderSeen.Store(new(time.Now()))
		}
		if took := time.Since(stalled); took < leaseTTLHA*3/2 || took > 3*leaseTTLHA {
			t.Errorf("the standby took over after %s", took)
		}
	})
}

func TestMemberStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := runTestMember(t, mem.New())
		for _, step := range []struct {
			heartbeat, loading bool
			wait               time.Duration
			want               string
		}{
			{true, true, time.Second, v1.MemberLoading},
			{true, false, time.Second, v1.MemberStandby},
			{false, false, heartbeatDelay, v1.MemberUnknown},
			{false, false, heartbeatTimeout, v1.MemberUnreachable},
		} {
			if step.heartbeat {
				m.heartbeats.record("bravo", step.loading, time.Now())
			}
			time.Sleep(step.wait)
			w := httptest.NewRecorder()
			m.handler(false).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1/metrics", nil))
			for name, state := range map[string]string{"bravo": step.want, m.name(): v1.MemberLeader} {
				line := fmt.Sprintf("holdfast_controller_member{name=%q,state=%q} 1", name, state)
				if !strings.Contains(w.Body.String(), line) {
					t.Errorf("the metrics are missing %s", line)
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
		m.heartbeats.record("bravo", false, time.Now())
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
		time.Sleep(2 * m.heartbeatInterval())
		if text := controllerAlerts(m); text != "" {
			t.Errorf("alerts after the removal (%s): %q", w.Body, text)
		}
	})
}
