package webui

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestListenerIsAffected checks that a page is notified only of changes to the objects that it shows.
func TestListenerIsAffected(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutDefinition(&model.Definition{Name: "web"})
	for _, n := range []string{"n1", "n2"} {
		tx.PutNode(&model.Node{Name: n})
		tx.SetNodeStatus(&model.NodeStatus{Node: n, State: model.ConnOnline})
	}
	tx.PutResource(&model.Resource{Definition: "web", Node: "n1"})
	old := tx.Commit(1)
	fails := func(n string) func(*model.Tx) {
		return func(tx *model.Tx) { tx.SetNodeStatus(&model.NodeStatus{Node: n, State: model.ConnOffline}) }
	}
	reports := func(tx *model.Tx) { tx.SetResourceStatus(&model.ResourceStatus{Definition: "web", Node: "n1"}) }
	for name, c := range map[string]struct {
		page   listener
		change func(*model.Tx)
		want   bool
	}{
		"node of the volume fails":       {listener{kind: "definition", key: "WEB"}, fails("n1"), true},
		"another node fails":             {listener{kind: "definition", key: "WEB"}, fails("n2"), false},
		"volume on the node reports":     {listener{kind: "node", key: "N1"}, reports, true},
		"volume on another node reports": {listener{kind: "node", key: "N2"}, reports, false},
	} {
		tx := old.Begin(model.Env{})
		c.change(tx)
		if got := c.page.isAffected(old, tx.World, tx.Touched()); got != c.want {
			t.Errorf("%s: isAffected = %v", name, got)
		}
	}
}

// TestReconnectAttemptsSendNoEvents checks that a node that remains offline causes no repeated events.
func TestReconnectAttemptsSendNoEvents(t *testing.T) {
	s, w := &Site{notifier: newNotifier()}, model.NewWorld()
	for attempt, c := range []struct {
		reason string
		events uint64
	}{{"refused", 1}, {"refused", 1}, {"no route", 2}} {
		tx := w.Begin(model.Env{})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOffline, Reason: c.reason, Attempts: attempt})
		old, touched := w, tx.Touched()
		w = tx.Commit(old.Rev)
		if s.OnChange(old, w, touched); s.notifier.lastSequence() != c.events {
			t.Errorf("after attempt %d, pages were notified %d times, want %d",
				attempt, s.notifier.lastSequence(), c.events)
		}
	}
}

func TestTooManyStreams(t *testing.T) {
	s := &Site{notifier: newNotifier()}
	for range maxStreams {
		s.notifier.listeners[&listener{}] = true
	}
	s.CloseEventStreams() // If the stream were accepted, it would end immediately instead of blocking the test.
	w := httptest.NewRecorder()
	if s.serveEvents(w,
		httptest.NewRequest(http.MethodGet, "/web/events", nil)); w.Code != http.StatusServiceUnavailable {
		t.Errorf("stream beyond the limit: status = %d", w.Code)
	}
}
