package notification

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// outbox is a cluster with one online node and one receiver.
type outbox struct {
	*model.Tx
	t *testing.T
}

func newOutbox(t *testing.T, kind string) outbox {
	tx := model.NewWorld().Begin(model.Env{Now: time.Unix(1e9, 0), NewUUID: func() string { return "id" }})
	tx.PutNode(&model.Node{Name: "n1"})
	tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
	tx.PutReceiver(&model.Receiver{NotificationReceiver: v1.NotificationReceiver{Name: "ops", Kind: kind}})
	return outbox{tx, t}
}

func (o outbox) evaluate(after time.Duration, all ...v1.Alert) {
	o.Now = o.Now.Add(after)
	groups := Groups(o.World, all, o.Now)
	Enqueue(o.Tx, groups, func(key string) bool {
		return groups[key].Alerts == nil && !slices.Contains(Unverifiable(o.World), key)
	})
}

// deliver empties the queue and returns its subjects.
func (o outbox) deliver() (subjects []string) {
	r, _ := o.Receivers.Get("ops")
	for _, n := range r.Queue {
		subjects = append(subjects, Subject(n))
	}
	next := *r
	next.Queue = nil
	o.PutReceiver(&next)
	return subjects
}

func (o outbox) expect(want ...string) {
	o.t.Helper()
	if got := o.deliver(); !slices.Equal(got, want) {
		o.t.Errorf("got %q, want %q", got, want)
	}
}

func alert(severity string, resources ...string) v1.Alert {
	return v1.Alert{Kind: v1.AlertRedundancy, Node: "n1", Severity: severity, Message: "bad", Resources: resources,
		Count: len(resources)}
}

func TestNoResolutionWhileNodeIsOffline(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	o.evaluate(0, alert(v1.AlertWarning))
	o.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOffline})
	o.evaluate(time.Hour)
	o.expect("[WARNING] bad")
	o.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOnline})
	o.evaluate(time.Hour)
	o.expect("[RESOLVED] bad")
}

func TestSeverityRisesAtOnceAndFallsLater(t *testing.T) {
	for kind, first := range map[string][]string{v1.ReceiverWebhook: nil, v1.ReceiverAlertmanager: {"[RESOLVED] bad"}} {
		o := newOutbox(t, kind)
		o.evaluate(0, alert(v1.AlertCritical))
		o.evaluate(time.Minute, alert(v1.AlertWarning))
		o.expect("[CRITICAL] bad")
		o.evaluate(updateInterval, alert(v1.AlertWarning))
		o.expect(append(first, "[WARNING] bad")...)
		o.evaluate(time.Second, alert(v1.AlertCritical))
		o.expect(append(first, "[CRITICAL] bad")...)
	}
}

func TestSecondFailureOfResourceIsSent(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	o.evaluate(0, alert(v1.AlertWarning, "db", "web"))
	o.evaluate(time.Hour, alert(v1.AlertWarning, "db"))
	o.expect("[WARNING] 2 resources: bad")
	o.evaluate(time.Hour, alert(v1.AlertWarning, "db", "web"))
	o.expect("[WARNING] 2 resources: bad")
}

func TestFullQueuePostponesNotifications(t *testing.T) {
	o, all := newOutbox(t, v1.ReceiverWebhook), make([]v1.Alert, maxQueued+1)
	for i := range all {
		all[i] = v1.Alert{Kind: fmt.Sprintf("%02d", i), Message: fmt.Sprint(i)}
	}
	o.evaluate(0, all...)
	o.evaluate(time.Minute, all[1:]...)
	if got := o.deliver(); len(got) != maxQueued {
		t.Errorf("%d notifications were queued", len(got))
	}
	o.evaluate(time.Minute, all[1:]...)
	o.expect("[RESOLVED] 0", "[WARNING] 50")
}

func TestSilencesMustCoverAllResources(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	for _, name := range []string{"db", "web"} {
		o.PutSilence(&v1.Silence{ID: name, Resource: name, Until: o.Now.Add(time.Hour).UnixMilli()})
	}
	o.evaluate(0, alert(v1.AlertWarning, "db", "web"))
	o.expect()
	o.evaluate(0, alert(v1.AlertWarning, "db", "mail", "web"))
	o.expect("[WARNING] 3 resources: bad")
}

func TestSilenceOfKindDoesNotHideConsequencesOfOutage(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	o.PutSilence(&v1.Silence{ID: "s", AlertKind: v1.AlertNode, Until: o.Now.Add(time.Hour).UnixMilli()})
	o.evaluate(0, v1.Alert{Kind: v1.AlertNode, Node: "n2", Message: "n2 is offline."},
		v1.Alert{Kind: v1.AlertSuspended, Node: "n2", Severity: v1.AlertCritical, Message: "I/O is suspended."})
	o.expect("[CRITICAL] I/O is suspended.")
	// The suspension may continue because of another node.
	o.evaluate(time.Minute)
	o.expect("[RESOLVED] Node n2 is offline.")
}

func TestAlertmanagerIsRemindedOnlyOfRemainingAlerts(t *testing.T) {
	o := newOutbox(t, v1.ReceiverAlertmanager)
	o.evaluate(0, alert(v1.AlertWarning, "db"), alert(v1.AlertWarning, "web"))
	o.evaluate(time.Minute, alert(v1.AlertWarning, "web"))
	if r, _ := o.Receivers.Get("ops"); r.Firing["redundancy/n1"].Title != "web: bad" {
		t.Errorf("the reminders are %+v", r.Firing)
	}
}

func TestNotificationToAlertmanagerIncludesReminders(t *testing.T) {
	for kind, want := range map[string]int{v1.ReceiverWebhook: 1, v1.ReceiverAlertmanager: 2} {
		o := newOutbox(t, kind)
		o.evaluate(0, alert(v1.AlertWarning))
		o.deliver()
		o.evaluate(time.Second, alert(v1.AlertWarning), v1.Alert{Kind: v1.AlertScrub, Message: "new"})
		r, _ := o.Receivers.Get("ops")
		if got := NextBatch(r); len(got) != want || got[0].Title != "new" {
			t.Errorf("%s: got %+v", kind, got)
		}
	}
}

func TestResolutionNamesStart(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	o.evaluate(0, alert(v1.AlertWarning))
	o.evaluate(time.Hour, alert(v1.AlertCritical))
	o.evaluate(time.Hour)
	r, _ := o.Receivers.Get("ops")
	if got := Text(r.Queue[2]); !strings.Contains(got, "first reported at 2001-09-09T01:46:40Z") {
		t.Errorf("got %q", got)
	}
}

func TestSubjectNamesCluster(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	o.SetController(&model.Controller{Props: map[string]string{prop.KeyClusterName: "production"}})
	o.evaluate(0, alert(v1.AlertWarning))
	o.expect("[WARNING] production: bad")
}

func TestSecondCriticalAlertIsSentSoonAndNamed(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	o.evaluate(0, alert(v1.AlertCritical, "db"))
	o.evaluate(criticalUpdateInterval, alert(v1.AlertCritical, "db"), alert(v1.AlertCritical, "web"))
	o.expect("[CRITICAL] db: bad", "[CRITICAL] web: bad (and 1 more)")
}

func TestTitleOfOutageNamesCriticalConsequence(t *testing.T) {
	o := newOutbox(t, v1.ReceiverWebhook)
	o.evaluate(0, v1.Alert{Kind: v1.AlertNode, Node: "n2", Message: "n2 is offline."},
		v1.Alert{Node: "n2", Resource: "db", Severity: v1.AlertCritical, Message: "I/O is suspended."})
	o.evaluate(time.Minute)
	o.expect("[CRITICAL] db: I/O is suspended. Offline: n2.", "[RESOLVED] n2 is offline.")
}

func TestNewClusterNameReplacesAlertInAlertmanager(t *testing.T) {
	o := newOutbox(t, v1.ReceiverAlertmanager)
	o.evaluate(0, alert(v1.AlertWarning, "db"))
	o.SetController(&model.Controller{Props: map[string]string{prop.KeyClusterName: "new"}})
	o.evaluate(time.Hour, alert(v1.AlertWarning, "web"))
	o.expect("[WARNING] db: bad", "[RESOLVED] db: bad", "[WARNING] new: web: bad")
}
