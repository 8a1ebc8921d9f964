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
	// pause is the least time between two changes that a page is told of.
	pause = time.Second
	// sign is how often a page hears that the connection still stands.
	sign = 25 * time.Second
	// mostStreams bounds the work of the engine's writer, which looks at each stream for each
	// change. Further pages ask from time to time.
	mostStreams = 1000
)

// changes tells open pages that something has changed; they then fetch what they show.
// The engine's writer calls it and never waits.
type changes struct {
	mu     sync.Mutex
	number uint64
	pages  map[*listener]bool
	ended  chan struct{}
	end    sync.Once
}

// listener is an open page.
type listener struct {
	// kind and key name what the page is about: definition, node, or all.
	kind, key string
	news      chan struct{}
}

func newChanges() *changes {
	return &changes{pages: map[*listener]bool{}, ended: make(chan struct{})}
}

func (c *changes) last() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.number
}

// Notice takes note of a change of the state; see engine.Listener.
func (s *Site) Notice(old, now *model.World, t model.Touched) {
	if onlyDialled(old, now, t) {
		return
	}
	c := s.changes
	c.mu.Lock()
	defer c.mu.Unlock()
	c.number++
	for l := range c.pages {
		if !l.concerned(old, now, t) {
			continue
		}
		select {
		case l.news <- struct{}{}:
		default:
		}
	}
}

// onlyDialled tells that the controller has called absent nodes in vain once more. It does so every
// few seconds, and no page shows it.
func onlyDialled(old, now *model.World, t model.Touched) bool {
	if t.All || old.Rev != now.Rev || len(t.Definitions)+len(t.Pools) > 0 || len(t.Nodes) == 0 {
		return false
	}
	for node := range t.Nodes {
		was, known := old.NodeStatus.Get(node)
		is, still := now.NodeStatus.Get(node)
		if !known || !still || was.Attempts >= is.Attempts || was.State != is.State || was.Reason != is.Reason {
			return false
		}
	}
	return true
}

func (l *listener) concerned(old, now *model.World, t model.Touched) bool {
	switch {
	case t.All:
	case l.kind == "definition":
		return concernsVolume(old, now, t, l.key)
	case l.kind == "node":
		return concernsNode(now, t, l.key)
	}
	return true
}

// concernsVolume counts the nodes of a volume too: a node that dies reports nothing about it.
func concernsVolume(old, now *model.World, t model.Touched, key string) bool {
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

// concernsNode counts the volumes of a node too: its page says what its failure would do to them.
func concernsNode(now *model.World, t model.Touched, key string) bool {
	if _, ok := t.Nodes[key]; ok {
		return true
	}
	for _, p := range t.Pools {
		if model.Key(p[0]) == key {
			return true
		}
	}
	for volume := range t.Definitions {
		if _, ok := now.Resources.Get(volume, key); ok {
			return true
		}
	}
	return false
}

// EndStreams ends all streams, those of the API included, so that the server can stop.
func (s *Site) EndStreams() {
	s.changes.end.Do(func() { close(s.changes.ended) })
	if e, ok := s.cfg.API.(interface{ EndStreams() }); ok {
		e.EndStreams()
	}
}

// events streams to one page that what it is about has changed.
func (s *Site) events(w http.ResponseWriter, r *http.Request) {
	kind, name, _ := strings.Cut(r.URL.Query().Get("about"), "/")
	l := &listener{kind: kind, key: model.Key(name), news: make(chan struct{}, 1)}
	c := s.changes
	c.mu.Lock()
	if len(c.pages) >= mostStreams {
		c.mu.Unlock()
		http.Error(w, "Too many pages are open.", http.StatusServiceUnavailable)
		return
	}
	c.pages[l] = true
	if seen, err := strconv.ParseUint(r.URL.Query().Get("seen"), 10, 64); err != nil || seen != c.number {
		// Something changed between the page and its stream, or while it was cut off.
		l.news <- struct{}{}
	}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.pages, l)
		c.mu.Unlock()
	}()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-cache")
	w.WriteHeader(http.StatusOK)
	s.stream(w, r, l)
}

func (s *Site) stream(w http.ResponseWriter, r *http.Request, l *listener) {
	alive := time.NewTicker(sign)
	defer alive.Stop()
	text := ": connected\n\n"
	for {
		if send(w, []byte(text)) != nil {
			return
		}
		// What changes within the pause is told once after it.
		if strings.HasPrefix(text, "event") && !s.rest(r) {
			return
		}
		select {
		case <-l.news:
			text = "event: change\ndata: {}\n\n"
		case <-alive.C:
			text = ": here\n\n"
		case <-r.Context().Done():
			return
		case <-s.changes.ended:
			return
		}
	}
}

// rest waits for the pause; false when the stream ends meanwhile.
func (s *Site) rest(r *http.Request) bool {
	t := time.NewTimer(pause)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-r.Context().Done():
	case <-s.changes.ended:
	}
	return false
}
