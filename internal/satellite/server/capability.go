package server

import (
	"context"
	"slices"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
)

// probeWait is how long a controller waits for a fresh capability probe if a cached result exists. The probe
// runs the tools of every layer, so a heavily loaded host would otherwise never complete the handshake. The controller
// gives up after 20 seconds, and may have to wait twice.
const probeWait = 6 * time.Second

// probeTimeout limits a probe whose tools hang. If it is the first, the results up to that point are used.
const probeTimeout = time.Minute

// warnPartialProbe marks such results.
const warnPartialProbe = "The check of the storage tools has timed out, so pools and layers may be listed as " +
	"unsupported by mistake. The satellite repeats it."

// capabilityCache caches the host's capabilities and probes them again on every request.
type capabilityCache struct {
	probe func(context.Context) wire.Welcome
	// listRunning returns the value of Welcome.Running.
	listRunning func(context.Context) []wire.DRBDRunning

	mu      sync.Mutex
	cached  *wire.Welcome
	running chan struct{}
	// isOld is set if the last probe has timed out, so that cached is from an earlier one.
	isOld bool
	// extraTime extends probeTimeout until a probe has finished. It grows, so that hanging tools do not pile up.
	extraTime time.Duration
	// hasSentPartial is set if the last handshake has returned a partial result.
	hasSentPartial bool
}

func isPartial(w *wire.Welcome) bool {
	return w != nil && slices.Contains(w.Warnings, warnPartialProbe)
}

// forHandshake is get for the controller, which keeps the result for as long as it stays connected.
func (c *capabilityCache) forHandshake(ctx context.Context) wire.Welcome {
	w := c.get(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasSentPartial = isPartial(&w)
	return w
}

// needsHandshake reports whether the controller has a partial result although a complete one exists. Until one does,
// it keeps a probe running. It does not wait.
func (c *capabilityCache) needsHandshake(ctx context.Context) bool {
	c.mu.Lock()
	hasSentPartial, isStillPartial := c.hasSentPartial, isPartial(c.cached)
	c.mu.Unlock()
	if isStillPartial {
		c.startProbe(ctx)
	}
	return hasSentPartial && !isStillPartial
}

// get returns the result of a fresh probe, or the cached result if the probe takes too long. Concurrent
// callers share one probe.
func (c *capabilityCache) get(ctx context.Context) wire.Welcome {
	done := c.startProbe(ctx)
	c.mu.Lock()
	first := c.cached == nil
	c.mu.Unlock()
	var timeout <-chan time.Time
	if !first {
		t := time.NewTimer(probeWait)
		defer t.Stop()
		timeout = t.C
	}
	select {
	case <-done:
		c.mu.Lock()
		isOld := c.isOld
		c.mu.Unlock()
		if isOld {
			return c.withFreshResources(ctx)
		}
	case <-timeout:
		return c.withFreshResources(ctx)
	case <-ctx.Done():
	}
	return c.last()
}

// withFreshResources returns the cached result, except for the running resources. The controller would take those that
// have been deleted since for leftovers, and place no replica of them on this node again.
func (c *capabilityCache) withFreshResources(ctx context.Context) wire.Welcome {
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	w := c.last()
	w.Running = c.listRunning(ctx)
	return w
}

func (c *capabilityCache) last() wire.Welcome {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cached == nil {
		return wire.Welcome{}
	}
	return *c.cached
}

// startProbe starts a probe unless one is running. The probe continues if the caller's context is canceled.
func (c *capabilityCache) startProbe(ctx context.Context) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running != nil {
		return c.running
	}
	done := make(chan struct{})
	c.running = done
	timeout := probeTimeout + c.extraTime
	go func() {
		probeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
		defer cancel()
		w := c.probe(probeCtx)
		c.finishProbe(w, probeCtx.Err() != nil)
		close(done)
	}()
	return done
}

// finishProbe stores the result of a probe. After a timeout, the tools that were not reached count as missing, so an
// earlier result is preferred.
func (c *capabilityCache) finishProbe(w wire.Welcome, hasTimedOut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running, c.isOld = nil, hasTimedOut && c.cached != nil
	switch {
	case !hasTimedOut:
		c.cached, c.extraTime = &w, 0
	case c.cached == nil:
		w.Warnings = append([]string{warnPartialProbe}, w.Warnings...)
		c.cached, c.extraTime = &w, probeTimeout
	default:
		c.extraTime *= 2
	}
}
