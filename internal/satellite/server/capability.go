package server

import (
	"context"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
)

// probeWait is how long a controller waits for a fresh capability probe if a cached result exists. The probe
// runs the tools of every layer, so a heavily loaded host would otherwise never complete the handshake. The controller
// gives up after 20 seconds, and may have to wait twice.
const probeWait = 6 * time.Second

// probeTimeout limits a probe whose tools hang. The results up to that point are used.
const probeTimeout = time.Minute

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
	go func() {
		probeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
		defer cancel()
		w := c.probe(probeCtx)
		c.mu.Lock()
		// On an overloaded host, the tools that were not reached would count as missing until the next connection.
		c.isOld = c.cached != nil && probeCtx.Err() != nil
		if !c.isOld {
			c.cached = &w
		}
		c.running = nil
		c.mu.Unlock()
		close(done)
	}()
	return done
}
