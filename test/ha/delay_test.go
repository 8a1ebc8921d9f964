package ha

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

// acknowledgements are the changes that were answered with success, in their order.
type acknowledgements struct {
	mu  sync.Mutex
	all []acknowledgement
}

type acknowledgement struct {
	name string
	at   time.Time
}

func (a *acknowledgements) note(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all = append(a.all, acknowledgement{name, time.Now()})
}

// first is when the first change after a moment was acknowledged.
func (a *acknowledgements) first(after time.Time) (at time.Time, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(a.all, func(k acknowledgement) bool { return k.at.After(after) })
	if i < 0 {
		return time.Time{}, false
	}
	return a.all[i].at, true
}

// check fails the test for each change whose object is missing. No call may be under way.
func (a *acknowledgements) check(t testing.TB, have map[string]bool) {
	t.Helper()
	for _, change := range a.all {
		if !have[change.name] {
			t.Errorf("%s was acknowledged and is lost", change.name)
		}
	}
}

// next waits for the first change that is acknowledged after a moment, and tells when that was.
func (c *cluster) next(changes *acknowledgements, after time.Time, when string) time.Time {
	c.t.Helper()
	for ; ; time.Sleep(10 * time.Millisecond) {
		if at, ok := changes.first(after); ok {
			return at
		}
		if time.Since(after) > takeover {
			c.logs()
			c.t.Fatalf("%s: no change was acknowledged within %s", when, takeover)
		}
	}
}

// sinceDeath waits for the first change that a new leader acknowledges, and gives the time since the former leader's death.
func (c *cluster) sinceDeath(changes *acknowledgements, died time.Time) time.Duration {
	c.t.Helper()
	// The former leader's answers may still be on their way; no other controller leads that soon.
	return c.next(changes, died.Add(time.Second), "after the leader's death").Sub(died).Round(time.Millisecond)
}

// repeat makes numbered calls until stop is closed. It pauses after a call that answers false:
// the controller at that address may be dead.
func repeat(stop <-chan struct{}, call func(i int) (atOnce bool)) {
	for i := 0; ; i++ {
		var pause time.Duration
		if !call(i) {
			pause = 100 * time.Millisecond
		}
		select {
		case <-stop:
			return
		case <-time.After(pause):
		}
	}
}

func spread(delays []time.Duration) string {
	delays = slices.Sorted(slices.Values(delays))
	inTime, _ := slices.BinarySearch(delays, promised)
	return fmt.Sprintf("median %s, at most %s, %d of %d within %s", delays[len(delays)/2], delays[len(delays)-1], inTime, len(delays), promised)
}
