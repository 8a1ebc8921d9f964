package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// subscriber queues the events for one client. The engine's writer adds to the queue and must never block on
// a slow client.
type subscriber struct {
	mu      sync.Mutex
	pending []route.Event
	wake    chan struct{}
}

func (s *subscriber) add(events []route.Event) {
	if len(events) == 0 {
		return
	}
	s.mu.Lock()
	index := map[string]int{}
	for i, e := range s.pending {
		index[e.Key] = i
	}
	for _, e := range events {
		if i, ok := index[e.Key]; ok && e.Key != "" {
			s.pending[i] = e
			continue
		}
		index[e.Key] = len(s.pending)
		s.pending = append(s.pending, e)
	}
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *subscriber) take() []route.Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.pending
	s.pending = nil
	return out
}

// eventStreams holds the subscribers of each event stream.
type eventStreams struct {
	mu          sync.Mutex
	subscribers map[*route.EventSource]map[*subscriber]bool
	// audit stands for the stream of the audit log, whose events are no changes of the state.
	audit     route.EventSource
	closed    chan struct{}
	closeOnce sync.Once
}

func newEventStreams() *eventStreams {
	return &eventStreams{subscribers: map[*route.EventSource]map[*subscriber]bool{}, closed: make(chan struct{})}
}

func (h *eventStreams) subscribe(source *route.EventSource) (sub *subscriber, unsubscribe func()) {
	sub = &subscriber{wake: make(chan struct{}, 1)}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.subscribers[source] == nil {
		h.subscribers[source] = map[*subscriber]bool{}
	}
	h.subscribers[source][sub] = true
	return sub, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.subscribers[source], sub)
	}
}

// CloseEventStreams closes all event streams so that the server can shut down.
func (s *Server) CloseEventStreams() { s.streams.closeOnce.Do(func() { close(s.streams.closed) }) }

// onChange converts a state change to events. It runs in the engine's writer and does nothing if there are no
// subscribers.
func (h *eventStreams) onChange(old, now *model.World, t model.Touched) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for source, subscribers := range h.subscribers {
		if source.Changes == nil || len(subscribers) == 0 {
			continue
		}
		events := source.Changes(old, now, t)
		for s := range subscribers {
			s.add(events)
		}
	}
}

// publishAudit sends an audit log entry to its subscribers.
func (h *eventStreams) publishAudit(e v1.AuditEntry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for s := range h.subscribers[&h.audit] {
		s.add([]route.Event{{Name: "audit", Data: e}})
	}
}

// serveEvents adds the client to a set of subscribers and sends it events until it disconnects or the server
// stops.
func (s *Server) serveEvents(w http.ResponseWriter, r *http.Request, source *route.EventSource, req *route.Request) {
	sub, unsubscribe := s.streams.subscribe(source)
	defer unsubscribe()
	out := http.NewResponseController(w)
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-cache")
	w.WriteHeader(http.StatusOK)
	if source.Initial != nil {
		// Changes that occur in the meantime are queued and sent afterwards, so the last event is always the
		// newest.
		if sendEvents(w, source.Initial(s.cfg.Engine.World(), req)) != nil {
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

func sendEvents(w http.ResponseWriter, events []route.Event) error {
	for _, e := range events {
		data, err := json.Marshal(e.Data)
		if err != nil {
			return fmt.Errorf("cannot encode event %s: %w", e.Name, err)
		}
		if _, err := fmt.Fprintf(w, "event: %s\ndata: %s\n\n", e.Name, data); err != nil {
			return fmt.Errorf("cannot send event %s: %w", e.Name, err)
		}
	}
	return nil
}
