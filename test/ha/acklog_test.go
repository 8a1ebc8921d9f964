package ha

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

// ackLog records the changes that were acknowledged, in order.
type ackLog struct {
	mu  sync.Mutex
	all []ack
}

type ack struct {
	name string
	at   time.Time
}

func (a *ackLog) add(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all = append(a.all, ack{name, time.Now()})
}

// firstAfter returns the time of the first acknowledgment after the given time.
func (a *ackLog) firstAfter(after time.Time) (at time.Time, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(a.all, func(k ack) bool { return k.at.After(after) })
	if i < 0 {
		return time.Time{}, false
	}
	return a.all[i].at, true
}

// check fails the test for each acknowledged change whose object is missing. No request may be in flight.
func (a *ackLog) check(t testing.TB, exists map[string]bool) {
	t.Helper()
	for _, change := range a.all {
		if !exists[change.name] {
			t.Errorf("%s was acknowledged but is lost", change.name)
		}
	}
}

// awaitAck waits for the first acknowledgment after the given time, and returns its time.
func (c *cluster) awaitAck(changes *ackLog, after time.Time, phase string) time.Time {
	c.t.Helper()
	for ; ; time.Sleep(10 * time.Millisecond) {
		if at, ok := changes.firstAfter(after); ok {
			return at
		}
		if time.Since(after) > failoverTimeout {
			c.dumpLogs()
			c.t.Fatalf("%s: no change was acknowledged within %s", phase, failoverTimeout)
		}
	}
}

// failoverTime waits for the first change that a new leader acknowledges, and returns the time since the
// previous leader died.
func (c *cluster) failoverTime(changes *ackLog, died time.Time) time.Duration {
	c.t.Helper()
	// Responses from the previous leader may still be in flight. Skip the first second, in which no other
	// controller can be the leader yet.
	return c.awaitAck(changes, died.Add(time.Second), "after the leader died").Sub(died).Round(time.Millisecond)
}

// repeat calls fn with increasing numbers until stop is closed. It pauses after fn returns false, because the
// controller may be down.
func repeat(stop <-chan struct{}, fn func(i int) (ok bool)) {
	for i := 0; ; i++ {
		var pause time.Duration
		if !fn(i) {
			pause = 100 * time.Millisecond
		}
		select {
		case <-stop:
			return
		case <-time.After(pause):
		}
	}
}

func summarize(delays []time.Duration) string {
	delays = slices.Sorted(slices.Values(delays))
	inTime, _ := slices.BinarySearch(delays, failoverTarget)
	return fmt.Sprintf("median %s, max %s, %d of %d within %s",
		delays[len(delays)/2], delays[len(delays)-1], inTime, len(delays), failoverTarget)
}
