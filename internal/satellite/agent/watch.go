package agent

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
)

// eventDelay is how long layer events are batched before they are processed. A resync emits many events per
// second.
const eventDelay = 100 * time.Millisecond

// maxWatchBackoff is the maximum pause before a failed event stream is reopened.
const maxWatchBackoff = 30 * time.Second

// watch follows a layer's events for as long as the agent runs.
func (a *Agent) watch(ctx context.Context, l scannedLayer, w layer.Watcher) {
	batch := &eventBatch{agent: a, layer: l, names: map[string]bool{}}
	defer batch.stop()
	for failures := 1; ctx.Err() == nil; failures++ {
		start := time.Now()
		err := w.Watch(ctx, a.cfg.Host, batch.add)
		if ctx.Err() != nil {
			return
		}
		if time.Since(start) > maxWatchBackoff {
			failures = 1
		}
		a.cfg.Log.Debug("layer event stream ended; reopening it", "layer", l.layer.Kind(), "err", err)
		batch.add("")
		select {
		case <-ctx.Done():
			return
		case <-time.After(workqueue.Doubling(failures, time.Second, maxWatchBackoff)):
		}
	}
}

// eventBatch collects the names of the resources that have changed.
type eventBatch struct {
	agent *Agent
	layer scannedLayer

	mu    sync.Mutex
	names map[string]bool
	timer *time.Timer
	// generation is that of the last event, so that a scan that has started since then is not repeated.
	generation uint64
}

// add records that a resource has changed. An empty name stands for all resources.
func (batch *eventBatch) add(resource string) {
	batch.mu.Lock()
	defer batch.mu.Unlock()
	batch.names[resource], batch.generation = true, batch.layer.invalidate()
	if batch.timer == nil {
		batch.timer = time.AfterFunc(eventDelay, batch.flush)
	}
}

func (batch *eventBatch) stop() {
	batch.mu.Lock()
	defer batch.mu.Unlock()
	if batch.timer != nil {
		batch.timer.Stop()
	}
}

// flush queues the changed resources and requires a scan of the layer that is newer than their events.
func (batch *eventBatch) flush() {
	batch.mu.Lock()
	names, generation := batch.names, batch.generation
	batch.names, batch.timer = map[string]bool{}, nil
	batch.mu.Unlock()
	a := batch.agent
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, it := range a.items {
		changed := names[name] || names[""]
		if it.forgotten || !changed || !a.usesLayer(it, batch.layer) {
			continue
		}
		next := freshness{batch.layer.scanner: generation}
		for s, v := range it.freshness {
			next[s] = max(next[s], v)
		}
		it.freshness = next
		if pause := time.Until(it.cooldownUntil); pause > 0 && !it.running && !it.queued {
			a.enqueueAfter(name, it, pause)
			continue
		}
		a.enqueueForEvent(name, it)
	}
}

// usesLayer reports whether a resource's stack contains the layer. The caller must hold mu.
func (a *Agent) usesLayer(it *workItem, l scannedLayer) bool {
	for _, kind := range it.spec.Stack {
		if kind == l.layer.Kind() {
			return true
		}
	}
	return false
}
