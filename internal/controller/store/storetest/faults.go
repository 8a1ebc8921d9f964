package storetest

import "sync"

// Mode is what happens to the request that a fault hits. The client never gets a response.
type Mode string

// Modes of a fault.
const (
	NotApplied Mode = "not applied"
	Unanswered Mode = "applied but unanswered"
	// BeforeRetry applies the request just before the next request.
	BeforeRetry Mode = "applied before the retry"
	// Late applies the request after the operation has returned, and again before every later request,
	// which covers all delays in one run.
	Late Mode = "applied late"
)

// Faults injects one fault into the requests of a store. The zero value injects none.
type Faults struct {
	mu   sync.Mutex
	mode Mode
	// countdown is the number of requests up to and including the one that is hit.
	countdown int
	hit       bool
	// stall makes the server unresponsive from the fault until the operation has returned.
	stall, stalled bool
	// abort ends the current operation, in place of its timeout.
	abort func()
	// held requests are applied when the operation has returned, pending ones before the next request.
	held, pending []func(apply bool)
}

// Pass reports whether a request proceeds normally. Otherwise the caller fails it as a lost connection
// would, and finish is called, possibly later and repeatedly, to send the request or to drop it.
func (f *Faults) Pass(finish func(apply bool)) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stalled {
		f.held = append(f.held, finish)
		return false
	}
	f.flush()
	if f.countdown--; f.countdown != 0 {
		return true
	}
	f.hit, f.stalled = true, f.stall
	switch f.mode {
	case NotApplied, Unanswered:
		finish(f.mode == Unanswered)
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

// locked runs do while no request is being decided.
func (f *Faults) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// resume ends a stall and applies the requests that were held.
func (f *Faults) resume() {
	f.locked(func() {
		f.stalled, f.pending, f.held = false, append(f.pending, f.held...), nil
		f.flush()
	})
}
