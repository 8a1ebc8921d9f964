package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
)

// TestSlowProbeDoesNotDelayHandshake checks that the cached capabilities are used while a probe is slow, and
// that fresh results are used once they are available.
func TestSlowProbeDoesNotDelayHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		delay, os := time.Minute/2, "first"
		c := &capabilityCache{probe: func(context.Context) wire.Welcome {
			seen := os
			time.Sleep(delay)
			return wire.Welcome{OS: seen}
		}}
		c.listRunning = func(context.Context) []wire.DRBDRunning { return nil }
		if got := c.get(t.Context()).OS; got != "first" {
			t.Fatalf("the first handshake returned %q, want the result of a probe", got)
		}
		os = "second"
		start := time.Now()
		if got := c.get(t.Context()).OS; got != "first" || time.Since(start) > probeWait {
			t.Errorf("during a slow probe, the handshake returned %q after %s, want the cached result within %s",
				got, time.Since(start), probeWait)
		}
		time.Sleep(delay)
		synctest.Wait()
		delay = 0
		if got := c.get(t.Context()).OS; got != "second" {
			t.Errorf("a later handshake returned %q, want the fresh result", got)
		}
		synctest.Wait()
	})
}

func TestProbeThatTimesOutKeepsTheCapabilities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &capabilityCache{listRunning: func(context.Context) []wire.DRBDRunning { return nil }}
		c.probe = func(ctx context.Context) wire.Welcome {
			if c.last().CanCopy {
				<-ctx.Done()
			}
			return wire.Welcome{CanCopy: ctx.Err() == nil}
		}
		for range 3 {
			if !c.get(t.Context()).CanCopy {
				t.Error("the capability is gone")
			}
			time.Sleep(2 * probeTimeout) // simulated time
		}
	})
}
