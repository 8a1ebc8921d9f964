package webui

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// minEventInterval is the minimum time between two change events on a stream.
	minEventInterval = time.Second
	// keepAliveInterval is how often an idle stream sends a keep-alive comment.
	keepAliveInterval = 25 * time.Second
	// maxStreams limits the number of event streams, because the engine's writer checks every stream on every
	// change. Browser tabs beyond this limit get no stream and poll for changes instead.
	maxStreams = 1000
)

// notifier notifies open pages of changes, after which they reload their content. The engine's writer calls
// it, so it must never block.
type notifier struct {
	mu        sync.Mutex
	sequence  uint64
	listeners map[*listener]bool
	closed    chan struct{}
	closeOnce sync.Once
}

// listener represents an open page.
type listener struct {
	// kind and key identify the subject of the page. The kind is definition, node or all.
	kind, key string
	wake      chan struct{}
}

func newNotifier() *notifier {
	return &notifier{listeners: map[*listener]bool{}, closed: make(chan struct{})}
}

func (c *notifier) lastSequence() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sequence
}

// OnChange notifies the affected pages of a state change; see engine.Listener.
func (s *Site) OnChange(old, now *model.World, t model.Touched) {
	if isOnlyReconnectAttempt(old, now, t) {
		return
	}
	c := s.notifier
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sequence++
	for l := range c.listeners {
		if !l.isAffected(old, now, t) {
			continue
		}
		select {
		case l.wake <- struct{}{}:
		default:
		}
	}
}

// isOnlyReconnectAttempt reports whether the only change is another failed attempt to connect to offline
// nodes. That happens every few seconds, and no page shows it.
func isOnlyReconnectAttempt(old, now *model.World, t model.Touched) bool {
	onlyNodes := !t.All && len(t.Definitions)+len(t.Pools) == 0 && len(t.Nodes) > 0
	if !onlyNodes || old.Rev != now.Rev {
		return false
	}
	for node := range t.Nodes {
		before, existed := old.NodeStatus.Get(node)
		after, exists := now.NodeStatus.Get(node)
		if !existed || !exists || before.Attempts >= after.Attempts {
			return false
		}
		if before.State != after.State || before.Reason != after.Reason {
			return false
		}
	}
	return true
}

func (l *listener) isAffected(old, now *model.World, t model.Touched) bool {
	switch {
	case t.All, t.Credentials: // these concern every page
	case l.kind == "definition":
		return affectsDefinition(old, now, t, l.key)
	case l.kind == "node":
		return affectsNode(now, t, l.key)
	}
	return true
}

// affectsDefinition reports whether a change affects the page of a resource definition. It also considers the
// nodes of the replicas, because a node that fails sends no report about its replicas.
func affectsDefinition(old, now *model.World, t model.Touched, key string) bool {
	if _, ok := t.Definitions[key]; ok {
		return true
	}
	for node := range t.Nodes {
		if _, ok := now.Resources.Get(key, node); ok && old.Online(node) != now.Online(node) {
			return true
		}
	}
	return false
}

// affectsNode reports whether a change affects the page of a node. It also considers the resource definitions
// that have a replica on the node, because the page shows how a failure of the node would affect them.
func affectsNode(now *model.World, t model.Touched, key string) bool {
	if _, ok := t.Nodes[key]; ok {
		return true
	}
	for _, p := range t.Pools {
		if model.Key(p[0]) == key {
			return true
		}
	}
	for definition := range t.Definitions {
		if _, ok := now.Resources.Get(definition, key); ok {
			return true
		}
	}
	return false
}

// CloseEventStreams closes all event streams, including those of the API, so that the server can shut down.
func (s *Site) CloseEventStreams() {
	s.notifier.closeOnce.Do(func() { close(s.notifier.closed) })
	if e, ok := s.cfg.API.(interface{ CloseEventStreams() }); ok {
		e.CloseEventStreams()
	}
}

// serveEvents streams change events for the subject of one page.
func (s *Site) serveEvents(w http.ResponseWriter, r *http.Request) {
	kind, name, _ := strings.Cut(r.URL.Query().Get("about"), "/")
	l := &listener{kind: kind, key: model.Key(name), wake: make(chan struct{}, 1)}
	c := s.notifier
	c.mu.Lock()
	if len(c.listeners) >= maxStreams {
		c.mu.Unlock()
		http.Error(w, "Too many pages are open.", http.StatusServiceUnavailable)
		return
	}
	c.listeners[l] = true
	if seen, err := strconv.ParseUint(r.URL.Query().Get("seen"), 10, 64); err != nil || seen != c.sequence {
		// The state changed after the page was rendered, or while the stream was disconnected.
		l.wake <- struct{}{}
	}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.listeners, l)
		c.mu.Unlock()
	}()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-cache")
	w.WriteHeader(http.StatusOK)
	s.streamEvents(w, r, l)
}

func (s *Site) streamEvents(w http.ResponseWriter, r *http.Request, l *listener) {
	keepAlive := time.NewTicker(keepAliveInterval)
	defer keepAlive.Stop()
	text := ": connected\n\n"
	for {
		if send(w, []byte(text)) != nil {
			return
		}
		// The last event makes the page reload and show the login form.
		if status, _ := s.probeAccess(r); status == http.StatusUnauthorized || status == http.StatusForbidden {
			return
		}
		// Changes during the interval are combined into one event after it.
		if strings.HasPrefix(text, "event") && !s.throttle(r) {
			return
		}
		select {
		case <-l.wake:
			text = "event: change\ndata: {}\n\n"
		case <-keepAlive.C:
			text = ": keep-alive\n\n"
		case <-r.Context().Done():
			return
		case <-s.notifier.closed:
			return
		}
	}
}

// throttle waits for minEventInterval. It returns false if the stream ends in the meantime.
func (s *Site) throttle(r *http.Request) bool {
	t := time.NewTimer(minEventInterval)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-r.Context().Done():
	case <-s.notifier.closed:
	}
	return false
}
