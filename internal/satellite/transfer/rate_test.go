package transfer

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestRate checks the bandwidth limits of the node and of a single job.
func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Config{})
		transfers := []*transfer{{m: m, limiter: NewBandwidthLimiter()}, {m: m, limiter: NewBandwidthLimiter()}}
		send := func() time.Duration {
			start := time.Now()
			for _, w := range transfers {
				w.throttle(t.Context(), 10<<20)
			}
			return time.Since(start).Round(time.Second)
		}
		if took := send(); took != 0 {
			t.Errorf("20 MiB without a limit took %s", took)
		}
		m.limiter.SetLimit(1024)
		if took := send(); took != 20*time.Second {
			t.Errorf("20 MiB at 1 MiB/s took %s", took)
		}
		m.limiter.SetLimit(0)
		if took := send(); took != 0 {
			t.Errorf("20 MiB after removing the limit took %s", took)
		}
		transfers[0].limiter.SetLimit(1024)
		if took := send(); took != 10*time.Second {
			t.Errorf("two jobs of 10 MiB, one limited to 1 MiB/s, took %s", took)
		}
	})
}
