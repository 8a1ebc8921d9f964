package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/status/render"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// event is a server-sent event. If key is not empty, a newer event replaces an unsent event with the same
// key.
type event struct {
	key  string
	name string
	data any
}

// stream queues the events for one client. The engine's writer appends to it and must never block on a slow
// client.
type stream struct {
	mu      sync.Mutex
	pending []event
	wake    chan struct{}
}

func (s *stream) add(events []event) {
	if len(events) == 0 {
		return
	}
	s.mu.Lock()
	index := map[string]int{}
	for i, e := range s.pending {
		index[e.key] = i
	}
	for _, e := range events {
		if i, ok := index[e.key]; ok && e.key != "" {
			s.pending[i] = e
			continue
		}
		index[e.key] = len(s.pending)
		s.pending = append(s.pending, e)
	}
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *stream) take() []event {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.pending
	s.pending = nil
	return out
}

// streams holds the clients that are subscribed to events.
type streams struct {
	mu        sync.Mutex
	promotion map[*stream]bool
	nodes     map[*stream]bool
	audit     map[*stream]bool
	targets   map[*stream]bool
	ended     chan struct{}
	end       sync.Once
}

func newStreams() *streams {
	return &streams{
		promotion: map[*stream]bool{},
		nodes:     map[*stream]bool{},
		audit:     map[*stream]bool{},
		targets:   map[*stream]bool{},
		ended:     make(chan struct{}),
	}
}

// EndStreams closes all event streams so that the server can shut down.
func (s *Server) EndStreams() { s.streams.end.Do(func() { close(s.streams.ended) }) }

// onChange converts a state change to events. It runs in the engine's writer and does nothing if there are no
// subscribers.
func (h *streams) onChange(old, now *model.World, t model.Touched) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.promotion) > 0 {
		events := promotions(old, now, t)
		for s := range h.promotion {
			s.add(events)
		}
	}
	if len(h.targets) > 0 {
		events := targetEvents(old, now)
		for s := range h.targets {
			s.add(events)
		}
	}
	if len(h.nodes) > 0 {
		events := nodeEvents(old, now, t)
		for s := range h.nodes {
			s.add(events)
		}
	}
}

// publishAudit sends an audit log entry to its subscribers.
func (h *streams) publishAudit(e v1.AuditEntry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for s := range h.audit {
		s.add([]event{{name: "audit", data: e}})
	}
}

func mayPromote(w *model.World, definition, node string) bool {
	st, ok := w.ResourceStatus.Get(definition, node)
	if !ok || st.DRBD == nil || st.DRBD.MayPromote == nil {
		return false
	}
	return *st.DRBD.MayPromote && w.Online(node)
}

// promotions returns the events for replicas that have become promotable or are no longer promotable.
func promotions(old, now *model.World, t model.Touched) []event {
	var out []event
	seen := map[string]bool{}
	compare := func(r *model.Resource) {
		key := model.Key(r.Definition, r.Node)
		_, exists := now.Resources.Get(r.Definition, r.Node)
		_, existed := old.Resources.Get(r.Definition, r.Node)
		promotable := exists && mayPromote(now, r.Definition, r.Node)
		unchanged := existed && exists && promotable == mayPromote(old, r.Definition, r.Node)
		newAndNotPromotable := !existed && !promotable
		if unchanged || newAndNotPromotable {
			return
		}
		if seen[key] || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			return
		}
		seen[key] = true
		out = append(out, promotion(r, promotable))
	}
	for _, w := range []*model.World{old, now} {
		for _, name := range t.Definitions {
			w.Resources.Under(name)(func(r *model.Resource) bool { compare(r); return true })
		}
		for _, name := range t.Nodes {
			if old.Online(name) != now.Online(name) {
				w.ResourcesOn(name)(func(r *model.Resource) bool { compare(r); return true })
			}
		}
	}
	return out
}

func promotion(r *model.Resource, promotable bool) event {
	return event{key: model.Key(r.Definition, r.Node), name: "may-promote-change",
		data: v1.EventMayPromoteChange{ResourceName: r.Definition, NodeName: r.Node, MayPromote: promotable}}
}

// nodeEvents returns the events for nodes that were created, modified or deleted.
func nodeEvents(old, now *model.World, t model.Touched) []event {
	var out []event
	for key := range t.Nodes {
		before, existed := old.Nodes.Get(key)
		after, exists := now.Nodes.Get(key)
		switch {
		case existed && !exists:
			out = append(out, event{name: "node-delete", data: v1.EventNode{Node: renderNode(old, before)}})
		case !existed && exists:
			out = append(out, event{name: "node-create", data: v1.EventNode{Node: renderNode(now, after)}})
		case existed && exists && before != after:
			out = append(out, event{name: nodeChange(before, after), data: nodeData(old, now, before, after)})
		}
	}
	return out
}

func nodeChange(before, after *model.Node) string {
	wasOut, isOut := before.Evacuating || before.Evicted, after.Evacuating || after.Evicted
	switch {
	case !before.Evacuating && after.Evacuating:
		return "node-evacuate"
	case !before.Evicted && after.Evicted:
		return "node-evicted"
	case wasOut && !isOut:
		return "node-restored"
	}
	return "node-modified"
}

func nodeData(old, now *model.World, before, after *model.Node) any {
	if nodeChange(before, after) == "node-modified" {
		return v1.EventNodeModified{OldNode: renderNode(old, before), NewNode: renderNode(now, after)}
	}
	return v1.EventNode{Node: renderNode(now, after)}
}

func renderNode(w *model.World, n *model.Node) *v1.Node {
	out := render.Node(w, n)
	return &out
}

// promotionEvents streams changes in which replicas can be promoted. With the header "Last-Event-ID:
// current", the stream starts with the current state of all replicas.
func (s *Server) promotionEvents(w http.ResponseWriter, r *http.Request) {
	var initial func(*model.World) []event
	if strings.EqualFold(r.Header.Get("Last-Event-ID"), "current") {
		initial = allPromotions
	}
	s.stream(w, r, s.streams.promotion, initial)
}

func allPromotions(w *model.World) []event {
	var out []event
	for r := range w.Resources.All {
		if model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			out = append(out, promotion(r, mayPromote(w, r.Definition, r.Node)))
		}
	}
	return out
}

func (s *Server) nodeEvents(w http.ResponseWriter, r *http.Request) {
	s.stream(w, r, s.streams.nodes, nil)
}

func (s *Server) auditEvents(w http.ResponseWriter, r *http.Request) {
	s.stream(w, r, s.streams.audit, nil)
}

// stream sends events until the client disconnects or the server stops.
func (s *Server) stream(
	w http.ResponseWriter, r *http.Request, group map[*stream]bool, initial func(*model.World) []event,
) {
	sub := &stream{wake: make(chan struct{}, 1)}
	s.streams.mu.Lock()
	group[sub] = true
	s.streams.mu.Unlock()
	defer func() {
		s.streams.mu.Lock()
		delete(group, sub)
		s.streams.mu.Unlock()
	}()
	out := http.NewResponseController(w)
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-cache")
	w.WriteHeader(http.StatusOK)
	if initial != nil {
		// Changes that occur in the meantime are queued and sent afterwards, so the last event is always the
		// newest.
		if sendEvents(w, initial(s.cfg.Engine.World())) != nil {
			return
		}
	}
	for {
		if sendEvents(w, sub.take()) != nil || out.Flush() != nil {
			return
		}
		select {
		case <-sub.wake:
			if !s.isStillAuthenticated(r) {
				return
			}
		case <-r.Context().Done():
			return
		case <-s.streams.ended:
			return
		}
	}
}

// isStillAuthenticated reports whether the credentials of a subscriber are still valid, since its token may
// have been revoked. Passwords are not verified against the directory again.
func (s *Server) isStillAuthenticated(r *http.Request) bool {
	_, password, basic := r.BasicAuth()
	isDirectoryUser := basic && !authz.IsToken(password)
	if isDirectoryUser || s.cfg.Authenticator == nil {
		return true
	}
	_, err := s.cfg.Authenticator.AuthenticateRoute(r, r.Pattern)
	return err == nil
}

func sendEvents(w http.ResponseWriter, events []event) error {
	for _, e := range events {
		data, err := json.Marshal(e.data)
		if err != nil {
			return fmt.Errorf("encode event %s: %w", e.name, err)
		}
		if _, err := fmt.Fprintf(w, "event: %s\ndata: %s\n\n", e.name, data); err != nil {
			return fmt.Errorf("send event %s: %w", e.name, err)
		}
	}
	return nil
}
