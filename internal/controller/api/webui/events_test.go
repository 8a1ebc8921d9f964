package webui

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestConcerned: a page hears of what it shows, and of nothing else.
func TestConcerned(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutDefinition(&model.Definition{Name: "web"})
	for _, n := range []string{"n1", "n2"} {
		tx.PutNode(&model.Node{Name: n})
		tx.SetNodeStatus(&model.NodeStatus{Node: n, State: model.ConnOnline})
	}
	tx.PutResource(&model.Resource{Definition: "web", Node: "n1"})
	old := tx.Commit(1)
	dies := func(n string) func(*model.Tx) {
		return func(tx *model.Tx) { tx.SetNodeStatus(&model.NodeStatus{Node: n, State: model.ConnOffline}) }
	}
	reports := func(tx *model.Tx) { tx.SetResourceStatus(&model.ResourceStatus{Definition: "web", Node: "n1"}) }
	for name, c := range map[string]struct {
		page   listener
		change func(*model.Tx)
		want   bool
	}{
		"the volume's node dies":  {listener{kind: "definition", key: "WEB"}, dies("n1"), true},
		"another node dies":       {listener{kind: "definition", key: "WEB"}, dies("n2"), false},
		"the node's volume":       {listener{kind: "node", key: "N1"}, reports, true},
		"a volume of other nodes": {listener{kind: "node", key: "N2"}, reports, false},
	} {
		tx := old.Begin(model.Env{})
		c.change(tx)
		if got := c.page.concerned(old, tx.World, tx.Touched()); got != c.want {
			t.Errorf("%s: concerned is %v", name, got)
		}
	}
}

// TestDiallingIsNoNews: a node that stays away costs open pages nothing.
func TestDiallingIsNoNews(t *testing.T) {
	s, w := &Site{changes: newChanges()}, model.NewWorld()
	for attempt, c := range []struct {
		why  string
		news uint64
	}{{"refused", 1}, {"refused", 1}, {"no route", 2}} {
		tx := w.Begin(model.Env{})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n1", State: model.ConnOffline, Reason: c.why, Attempts: attempt})
		old, touched := w, tx.Touched()
		w = tx.Commit(old.Rev)
		if s.Notice(old, w, touched); s.changes.last() != c.news {
			t.Errorf("after attempt %d pages were told %d times, want %d", attempt, s.changes.last(), c.news)
		}
	}
}

func TestTooManyStreams(t *testing.T) {
	s := &Site{changes: newChanges()}
	for range mostStreams {
		s.changes.pages[&listener{}] = true
	}
	s.EndStreams() // A stream that is taken then ends at once.
	w := httptest.NewRecorder()
	if s.events(w, httptest.NewRequest("GET", "/web/events", nil)); w.Code != http.StatusServiceUnavailable {
		t.Errorf("one more stream is answered with %d", w.Code)
	}
}
