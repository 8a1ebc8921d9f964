package agent

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestRate checks the bandwidth limits of the node and of a single job.
func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &Agent{transfers: newTransferSet()}
		transfers := []*transfer{{a: a, limiter: newBandwidthLimiter()}, {a: a, limiter: newBandwidthLimiter()}}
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
		a.transfers.limiter.setLimit(1024)
		if took := send(); took != 20*time.Second {
			t.Errorf("20 MiB at 1 MiB/s took %s", took)
		}
		a.transfers.limiter.setLimit(0)
		if took := send(); took != 0 {
			t.Errorf("20 MiB after removing the limit took %s", took)
		}
		transfers[0].limiter.setLimit(1024)
		if took := send(); took != 10*time.Second {
			t.Errorf("two jobs of 10 MiB, one limited to 1 MiB/s, took %s", took)
		}
	})
}
