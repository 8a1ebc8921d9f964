package transfer

import (
	"context"

	"golang.org/x/time/rate"
)

// burstBytes is the burst size of a rate limit.
const burstBytes = 64 << 10

// BandwidthLimiter limits network throughput.
type BandwidthLimiter struct{ limiter *rate.Limiter }

// NewBandwidthLimiter returns a BandwidthLimiter.
func NewBandwidthLimiter() BandwidthLimiter {
	return BandwidthLimiter{rate.NewLimiter(rate.Inf, burstBytes)}
}

// SetLimit sets the rate in KiB per second. Zero means unlimited.
func (b BandwidthLimiter) SetLimit(kib int64) {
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
		t.m.limiter.Wait(ctx, min(n, burstBytes))
		t.limiter.Wait(ctx, min(n, burstBytes))
	}
}

// Wait blocks until the limit allows n more bytes, or until ctx is canceled.
func (b BandwidthLimiter) Wait(ctx context.Context, n int64) {
	for n > 0 && ctx.Err() == nil {
		// A step takes at most a second, so that a new limit applies promptly.
		step := min(n, int64(min(b.limiter.Limit(), burstBytes)))
		_ = b.limiter.WaitN(ctx, int(step)) // fails only when ctx is canceled
		n -= step
	}
}
