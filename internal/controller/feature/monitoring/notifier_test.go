package monitoring_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// inbox is a cluster with three resources and a webhook. All sleeps are in simulated time.
type inbox struct {
	*clustertest.Cluster
	t       *testing.T
	hangs   atomic.Bool
	isDown  atomic.Bool
	arrived chan string
	// refused is the beginning of the messages that get status 400. paused counts the requests that get status 429.
	refused atomic.Pointer[string]
	paused  atomic.Pointer[atomic.Int64]
}

func withInbox(t *testing.T, test func(*inbox)) {
	synctest.Test(t, func(t *testing.T) {
		c := &inbox{Cluster: clustertest.New(t), t: t, arrived: make(chan string, 100)}
		c.Webhook = func(r *http.Request) (*http.Response, error) {
			if c.hangs.Load() {
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			if c.isDown.Load() {
				return &http.Response{StatusCode: http.StatusBadGateway, Body: http.NoBody}, nil
			}
			var n v1.Notification
			err := json.NewDecoder(r.Body).Decode(&n)
			if prefix := c.refused.Load(); prefix != nil && strings.HasPrefix(n.Status+" "+n.Group, *prefix) {
				return &http.Response{StatusCode: http.StatusBadRequest, Body: http.NoBody}, nil
			}
			if count := c.paused.Load(); count != nil {
				count.Add(1)
				return &http.Response{StatusCode: http.StatusTooManyRequests, Body: http.NoBody,
					Header: http.Header{"Retry-After": {"420"}}}, nil
			}
			if n.Group != v1.AlertUnauthenticated && n.Group != v1.AlertConfig {
				c.arrived <- n.Status + " " + n.Group
			}
			return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
		}
		c.StartWithDRBD(3)
		defer c.Close()
		c.Spawn("three", "db")
		c.Spawn("three", "web")
		c.CreateSingleReplicaGroup("n3")
		c.Spawn("one", "scratch")
		c.Must("POST", "/v1/notifications/receivers",
			v1.NotificationReceiver{Name: "ops", Kind: v1.ReceiverWebhook, SecretURL: "https://hooks/hush"})
		test(c)
	})
}

func (c *inbox) expect(want ...string) {
	c.t.Helper()
	time.Sleep(5 * time.Minute)
	var got []string
	for len(c.arrived) > 0 {
		got = append(got, <-c.arrived)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("got %q, want %q", got, want)
	}
}

func (c *inbox) failNode() { c.Node("n3").Stop(); c.Node("n3").Machine.PowerLoss(0) }

func (c *inbox) failOver() { c.StopController(); c.StartController() }

func TestDeadNodeIsOneMessage(t *testing.T) {
	withInbox(t, func(c *inbox) {
		c.failNode()
		c.expect("firing offline/n3")
		c.failOver()
		c.expect()
		c.Node("n3").Start(c.Logger())
		c.expect("resolved offline/n3")
	})
}

func TestQueueSurvivesFailover(t *testing.T) {
	withInbox(t, func(c *inbox) {
		c.hangs.Store(true)
		c.failNode()
		c.expect()
		c.Node("n3").Start(c.Logger())
		c.expect()
		if alert, _ := c.AlertAbout("do not reach"); alert.Cause != "hooks: no response within 15s" {
			c.t.Errorf("got the alert %+v", alert)
		}
		c.ExpectRejected("POST", "/v1/notifications/receivers/ops/test", nil, "no response")
		c.failOver()
		c.hangs.Store(false)
		c.expect("firing offline/n3", "resolved offline/n3")
	})
}

func TestAlertNamesCurrentProblemOfReceiver(t *testing.T) {
	withInbox(t, func(c *inbox) {
		c.hangs.Store(true)
		c.failNode()
		c.expect()
		c.isDown.Store(true)
		c.hangs.Store(false)
		c.expect()
		if alert, _ := c.AlertAbout("do not reach"); alert.Cause != "hooks: HTTP status 502 Bad Gateway" {
			c.t.Errorf("got the alert %+v", alert)
		}
	})
}

func TestSilence(t *testing.T) {
	withInbox(t, func(c *inbox) {
		c.Must("POST", "/v1/notifications/silences", v1.Silence{Node: "n3", Duration: "7m"})
		c.failNode()
		c.expect()
		c.expect("firing offline/n3")
	})
}

func TestSilenceDoesNotHideSecondOutage(t *testing.T) {
	withInbox(t, func(c *inbox) {
		c.Must("POST", "/v1/notifications/silences", v1.Silence{Node: "n3", Duration: "1h"})
		c.failNode()
		c.expect()
		c.Node("n2").Stop()
		c.Node("n2").Machine.PowerLoss(0)
		c.expect("firing offline/n2")
	})
}

func TestRefusedNotificationBlocksNoOther(t *testing.T) {
	withInbox(t, func(c *inbox) {
		c.refused.Store(new("firing " + v1.AlertUnauthenticated))
		c.expect()
		c.failNode()
		c.expect("firing offline/n3")
		got := cluster.Get[[]v1.NotificationReceiver](c, "/v1/notifications/receivers")[0].Status
		if got.Pending != 0 || got.Problem != "" {
			c.t.Errorf("status = %+v", got)
		}
	})
}

func TestReceiverThatRefusedEverythingMissesNothing(t *testing.T) {
	for offset := range 3 {
		withInbox(t, func(c *inbox) {
			c.refused.Store(new(""))
			c.failNode()
			c.expect()
			time.Sleep(time.Duration(offset) * 30 * time.Second) // another notification is next
			c.refused.Store(nil)
			c.expect("firing offline/n3")
		})
	}
}

func TestRetryAfterIsHonored(t *testing.T) {
	withInbox(t, func(c *inbox) {
		c.paused.Store(new(atomic.Int64))
		c.failNode()
		c.expect()
		if requests := c.paused.Swap(nil).Load(); requests != 1 {
			c.t.Errorf("the receiver got %d requests during its pause", requests)
		}
		c.expect("firing offline/n3")
	})
}

func TestRefusedReminderBlocksNoAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &inbox{Cluster: clustertest.New(t)}
		var hasArrived atomic.Bool
		c.Webhook = func(r *http.Request) (*http.Response, error) {
			body, err := io.ReadAll(r.Body)
			if bytes.Contains(body, []byte(v1.AlertUnauthenticated)) {
				return &http.Response{StatusCode: http.StatusBadRequest, Body: http.NoBody}, err
			}
			if bytes.Contains(body, []byte("offline/n3")) {
				hasArrived.Store(true)
			}
			return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
		}
		c.StartWithDRBD(3)
		defer c.Close()
		c.Must("POST", "/v1/notifications/receivers",
			v1.NotificationReceiver{Name: "ops", Kind: v1.ReceiverAlertmanager, SecretURL: "https://alerts"})
		time.Sleep(5 * time.Minute)
		c.failNode()
		time.Sleep(2 * time.Minute)
		if !hasArrived.Load() {
			t.Error("the outage was not reported")
		}
	})
}
