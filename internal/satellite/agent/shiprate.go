package agent

import (
	"context"

	"golang.org/x/time/rate"
)

// rateStep is how many bytes go at once under a limit.
const rateStep = 64 << 10

// bandwidth limits what goes over the network.
type bandwidth struct{ limiter *rate.Limiter }

func newBandwidth() bandwidth { return bandwidth{rate.NewLimiter(rate.Inf, rateStep)} }

// limit sets the rate in KiB a second; 0 is no limit.
func (b bandwidth) limit(kib int64) {
	want := rate.Inf
	if kib > 0 {
		want = rate.Limit(kib) * 1024
	}
	if b.limiter.Limit() != want {
		b.limiter.SetLimit(want)
	}
}

// went counts bytes that went over the network, and holds the caller back until the limits of the
// node and of the job allow more.
func (w *shipWork) went(ctx context.Context, n int64) {
	w.moved.Add(n)
	for ; n > 0 && ctx.Err() == nil; n -= rateStep {
		for _, b := range []bandwidth{w.a.ships.rate, w.rate} {
			_ = b.limiter.WaitN(ctx, int(min(n, rateStep))) // it fails when the work ends
		}
	}
}
