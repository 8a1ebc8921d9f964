package agent

import (
	"context"

	"golang.org/x/time/rate"
)

// burstBytes is the burst size of a rate limit.
const burstBytes = 64 << 10

// bandwidthLimiter limits network throughput.
type bandwidthLimiter struct{ limiter *rate.Limiter }

func newBandwidthLimiter() bandwidthLimiter {
	return bandwidthLimiter{rate.NewLimiter(rate.Inf, burstBytes)}
}

// setLimit sets the rate in KiB per second. Zero means unlimited.
func (b bandwidthLimiter) setLimit(kib int64) {
	want := rate.Inf
	if kib > 0 {
		want = rate.Limit(kib) * 1024
	}
	if b.limiter.Limit() != want {
		b.limiter.SetLimit(want)
	}
}

// throttle counts n transferred bytes and blocks until the limits of the node and the job allow more.
func (t *transfer) throttle(ctx context.Context, n int64) {
	t.transferredBytes.Add(n)
	// Small steps let the two limits overlap instead of adding up.
	for ; n > 0; n -= burstBytes {
		t.a.transfers.limiter.wait(ctx, min(n, burstBytes))
		t.limiter.wait(ctx, min(n, burstBytes))
	}
}

// wait blocks until the limit allows n more bytes, or until ctx is canceled.
func (b bandwidthLimiter) wait(ctx context.Context, n int64) {
	for n > 0 && ctx.Err() == nil {
		// A step takes at most a second, so that a new limit applies promptly.
		step := min(n, int64(min(b.limiter.Limit(), burstBytes)))
		_ = b.limiter.WaitN(ctx, int(step)) // fails only when ctx is canceled
		n -= step
	}
}
