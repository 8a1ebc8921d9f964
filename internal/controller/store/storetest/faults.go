package storetest

import "sync"

// Mode determines what happens to the request that a fault hits. The client never gets a response.
type Mode string

// Fault modes.
const (
	NotApplied   Mode = "not applied"
	ResponseLost Mode = "applied without a response"
	// BeforeRetry applies the request just before the next request.
	BeforeRetry Mode = "applied before the retry"
	// Late applies the request after the operation has returned, and again before every later request. This
	// covers all possible delays in one run.
	Late Mode = "applied late"
)

// Faults injects one fault into the requests of a store. The zero value injects none.
type Faults struct {
	mu   sync.Mutex
	mode Mode
	// countdown is the number of requests up to and including the request that fails.
	countdown int
	hit       bool
	// stall makes the server unresponsive from the fault until the operation has returned.
	stall, stalled bool
	// abort cancels the current operation, so that the test does not wait for its timeout.
	abort func()
	// Requests in held are applied when the operation has returned; requests in pending are applied before
	// the next request.
	held, pending []func(apply bool)
}

// ShouldPass reports whether a request should proceed normally. If not, the caller must fail it as if the
// connection were lost. finish is then called, possibly later and repeatedly, to apply or drop the request.
func (f *Faults) ShouldPass(finish func(apply bool)) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stalled {
		f.held = append(f.held, finish)
		return false
	}
	f.flush()
	f.countdown--
	if f.countdown != 0 {
		return true
	}
	f.hit, f.stalled = true, f.stall
	switch f.mode {
	case NotApplied, ResponseLost:
		finish(f.mode == ResponseLost)
	case BeforeRetry:
		f.pending = append(f.pending, finish)
	case Late:
		f.held = append(f.held, finish)
	}
	if f.stall {
		f.abort()
	}
	return false
}

func (f *Faults) flush() {
	for _, finish := range f.pending {
		finish(true)
	}
	if f.mode != Late {
		f.pending = nil
	}
}

// withLock runs fn with mu held.
func (f *Faults) withLock(fn func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fn()
}

// resume ends a stall and applies the requests that were held.
func (f *Faults) resume() {
	f.withLock(func() {
		f.stalled, f.pending, f.held = false, append(f.pending, f.held...), nil
		f.flush()
	})
}
