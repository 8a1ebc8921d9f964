package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// event is a server-sent event. If key is not empty, a newer event replaces an unsent event with the same
// key.
type event struct {
	key  string
	name string
	data any
}

// subscriber queues the events for one client. The engine's writer adds to the queue and must never block on
// a slow client.
type subscriber struct {
	mu      sync.Mutex
	pending []event
	wake    chan struct{}
}

func (s *subscriber) add(events []event) {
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

func (s *subscriber) take() []event {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.pending
	s.pending = nil
	return out
}

// eventStreams holds the subscribers of each event stream.
type eventStreams struct {
	mu         sync.Mutex
	mayPromote map[*subscriber]bool
	nodes      map[*subscriber]bool
	audit      map[*subscriber]bool
	targets    map[*subscriber]bool
	closed     chan struct{}
	closeOnce  sync.Once
}

func newEventStreams() *eventStreams {
	return &eventStreams{
		mayPromote: map[*subscriber]bool{},
		nodes:      map[*subscriber]bool{},
		audit:      map[*subscriber]bool{},
		targets:    map[*subscriber]bool{},
		closed:     make(chan struct{}),
	}
}

// CloseEventStreams closes all event streams so that the server can shut down.
func (s *Server) CloseEventStreams() { s.streams.closeOnce.Do(func() { close(s.streams.closed) }) }

// onChange converts a state change to events. It runs in the engine's writer and does nothing if there are no
// subscribers.
func (h *eventStreams) onChange(old, now *model.World, t model.Touched) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.mayPromote) > 0 {
		events := mayPromoteEvents(old, now, t)
		for s := range h.mayPromote {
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
func (h *eventStreams) publishAudit(e v1.AuditEntry) {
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

// mayPromoteEvents returns an event for each replica that has become promotable or is no longer promotable.
func mayPromoteEvents(old, now *model.World, t model.Touched) []event {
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
		out = append(out, mayPromoteEvent(r, promotable))
	}
	for _, w := range []*model.World{old, now} {
		for _, name := range t.Definitions {
			for r := range w.Resources.Under(name) {
				compare(r)
			}
		}
		for _, name := range t.Nodes {
			if old.Online(name) != now.Online(name) {
				for r := range w.ResourcesOn(name) {
					compare(r)
				}
			}
		}
	}
	return out
}

func mayPromoteEvent(r *model.Resource, promotable bool) event {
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
			out = append(out, event{name: nodeEventName(before, after), data: nodeEventData(old, now, before, after)})
		}
	}
	return out
}

func nodeEventName(before, after *model.Node) string {
	wasEvacuatingOrEvicted := before.Evacuating || before.Evicted
	isEvacuatingOrEvicted := after.Evacuating || after.Evicted
	switch {
	case !before.Evacuating && after.Evacuating:
		return "node-evacuate"
	case !before.Evicted && after.Evicted:
		return "node-evicted"
	case wasEvacuatingOrEvicted && !isEvacuatingOrEvicted:
		return "node-restored"
	}
	return "node-modified"
}

func nodeEventData(old, now *model.World, before, after *model.Node) any {
	if nodeEventName(before, after) == "node-modified" {
		return v1.EventNodeModified{OldNode: renderNode(old, before), NewNode: renderNode(now, after)}
	}
	return v1.EventNode{Node: renderNode(now, after)}
}

func renderNode(w *model.World, n *model.Node) *v1.Node {
	out := render.Node(w, n)
	return &out
}

// serveMayPromoteEvents sends an event whenever a replica becomes promotable or is no longer promotable. With
// the header "Last-Event-ID: current", the stream starts with the current state of all replicas.
func (s *Server) serveMayPromoteEvents(w http.ResponseWriter, r *http.Request) {
	var initial func(*model.World) []event
	if strings.EqualFold(r.Header.Get("Last-Event-ID"), "current") {
		initial = initialMayPromoteEvents
	}
	s.serveEvents(w, r, s.streams.mayPromote, initial)
}

func initialMayPromoteEvents(w *model.World) []event {
	var out []event
	for r := range w.Resources.All {
		if model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			out = append(out, mayPromoteEvent(r, mayPromote(w, r.Definition, r.Node)))
		}
	}
	return out
}

func (s *Server) serveNodeEvents(w http.ResponseWriter, r *http.Request) {
	s.serveEvents(w, r, s.streams.nodes, nil)
}

func (s *Server) serveAuditEvents(w http.ResponseWriter, r *http.Request) {
	s.serveEvents(w, r, s.streams.audit, nil)
}

// serveEvents adds the client to a set of subscribers and sends it events until it disconnects or the server
// stops.
func (s *Server) serveEvents(
	w http.ResponseWriter, r *http.Request, subscribers map[*subscriber]bool, initial func(*model.World) []event,
) {
	sub := &subscriber{wake: make(chan struct{}, 1)}
	s.streams.mu.Lock()
	subscribers[sub] = true
	s.streams.mu.Unlock()
	defer func() {
		s.streams.mu.Lock()
		delete(subscribers, sub)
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
		// The context is checked after the events are taken, so that none is newer than a revocation.
		if events := sub.take(); r.Context().Err() != nil || sendEvents(w, events) != nil || out.Flush() != nil {
			return
		}
		select {
		case <-sub.wake:
		case <-r.Context().Done():
			return
		case <-s.streams.closed:
			return
		}
	}
}

func sendEvents(w http.ResponseWriter, events []event) error {
	for _, e := range events {
		data, err := json.Marshal(e.data)
		if err != nil {
			return fmt.Errorf("cannot encode event %s: %w", e.name, err)
		}
		if _, err := fmt.Fprintf(w, "event: %s\ndata: %s\n\n", e.name, data); err != nil {
			return fmt.Errorf("cannot send event %s: %w", e.name, err)
		}
	}
	return nil
}
