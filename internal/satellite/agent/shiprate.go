package agent

import (
	"context"

	"golang.org/x/time/rate"
)

// rateStep is the burst size of a rate limit, in bytes.
const rateStep = 64 << 10

// bandwidth limits network throughput.
type bandwidth struct{ limiter *rate.Limiter }

func newBandwidth() bandwidth { return bandwidth{rate.NewLimiter(rate.Inf, rateStep)} }

// limit sets the rate in KiB per second. Zero means unlimited.
func (b bandwidth) limit(kib int64) {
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
	for ; n > 0 && ctx.Err() == nil; n -= rateStep {
		for _, b := range []bandwidth{t.a.transfers.rate, t.rate} {
			_ = b.limiter.WaitN(ctx, int(min(n, rateStep))) // fails only when the transfer is canceled
		}
	}
}
