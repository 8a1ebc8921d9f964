package monitor

import (
	"context"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	maxEvents        = 5000
	maxQueuedChanges = 256
	// connectTime is how long after the start of a leader the connection of a node is not an event.
	connectTime = 10 * time.Second
)

type change struct {
	old, world *model.World
	touched    model.Touched
}

// backlog holds the changes that have not been examined yet.
type backlog struct {
	mu      sync.Mutex
	changes []change
	wake    chan struct{}
}

// add merges the changes beyond maxQueuedChanges into one. That bounds the memory, and loses only the states that both
// begin and end during a burst.
func (b *backlog) add(c change) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.changes) < maxQueuedChanges {
		b.changes = append(b.changes, c)
		return
	}
	if len(b.changes) == maxQueuedChanges {
		b.changes = append(b.changes, change{old: c.old,
			touched: model.Touched{Nodes: map[string]string{}, Definitions: map[string]string{}}})
	}
	merged := &b.changes[maxQueuedChanges]
	maps.Copy(merged.touched.Nodes, c.touched.Nodes)
	maps.Copy(merged.touched.Definitions, c.touched.Definitions)
	merged.touched.Destructions = append(merged.touched.Destructions, c.touched.Destructions...)
	merged.world, merged.touched.Operations = c.world, append(merged.touched.Operations, c.touched.Operations...)
}

func (b *backlog) take() (out []change) {
	b.mu.Lock()
	defer b.mu.Unlock()
	out, b.changes = b.changes, nil
	return out
}

// OnChange implements engine.Listener. It never waits for the change to be examined.
func (m *Monitor) OnChange(old, now *model.World, t model.Touched) {
	m.backlog.add(change{old, now, t})
	select {
	case m.backlog.wake <- struct{}{}:
	default:
	}
}

// Events implements route.Monitor.
func (m *Monitor) Events() []v1.ClusterEvent {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := slices.Clone(m.events)
	slices.Reverse(out)
	return out
}

func (m *Monitor) recordEvents(ctx context.Context) {
	host, _ := os.Hostname()
	m.mu.Lock()
	d := detector{status: m.cfg.Status, started: time.Now(), memory: m.memory.clone(), syncing: map[[2]string]bool{}}
	m.mu.Unlock()
	ticker := time.NewTicker(minInterval)
	defer ticker.Stop()
	d.add(v1.ClusterEvent{}, "The controller on %s became the leader.", host)
	for isTick := false; ; {
		if isTick || len(d.found) > 0 {
			m.publishEvents(&d)
		}
		select {
		case <-ctx.Done():
			return
		case <-m.backlog.wake:
			isTick = false
		case <-ticker.C:
			isTick = true
		}
		for _, c := range m.backlog.take() {
			d.compare(c)
		}
		if isTick {
			d.poll(m.cfg.World())
		}
	}
}

func (m *Monitor) publishEvents(d *detector) {
	remembered := d.clone()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.events = limitDestructions(append(m.events, d.found...))
	m.events, m.memory, d.found = m.events[max(len(m.events)-maxEvents, 0):], remembered, nil
}
