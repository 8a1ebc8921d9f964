// Package workqueue runs a function for keys that need attention, with bounded parallelism and exponential
// backoff. An idle queue uses no CPU: keys are added by changes and by their own timers.
//
// Invariants: a key is never processed concurrently with itself. A key that is added while it is being
// processed is processed again afterwards, so no change is missed.
package workqueue

import (
	"context"
	"sync"
	"time"
)

// The delay after an error starts at minBackoff and doubles with each consecutive error, up to maxBackoff.
const (
	minBackoff = 250 * time.Millisecond
	maxBackoff = 30 * time.Second
)

// Backoff returns the delay after a number of consecutive errors, which is at least 1.
func Backoff(failures int) time.Duration { return Doubling(failures, minBackoff, maxBackoff) }

// Doubling is like Backoff for other limits: the delay is first after one error, and doubles up to longest.
func Doubling(failures int, first, longest time.Duration) time.Duration {
	delay := first
	for ; failures > 1 && delay < longest; failures-- {
		delay *= 2
	}
	return min(delay, longest)
}

// Func processes a key. If again is positive, the key is processed again after that time at the latest. After
// an error, it is retried with backoff. The function must log its errors.
type Func func(ctx context.Context, key string) (again time.Duration, err error)

// Queue is a set of keys that wait to be processed. It is safe for concurrent use.
type Queue struct {
	process    Func
	maxWorkers int
	wg         sync.WaitGroup

	mu sync.Mutex
	// ctx is nil until Run is called.
	ctx     context.Context
	workers int
	entries map[string]*entry
	// ready lists the keys that wait for a worker, in order.
	ready []string
}

// entry is the state of a key that is waiting, is being processed or has a timer.
type entry struct {
	pending, running bool
	failures         int
	timer            *time.Timer
	due              time.Time
}

// New returns a queue that processes at most maxWorkers keys at a time.
func New(maxWorkers int, process Func) *Queue {
	return &Queue{process: process, maxWorkers: maxWorkers, entries: map[string]*entry{}}
}

// Run processes keys until ctx is canceled, and then waits for the calls in progress.
func (q *Queue) Run(ctx context.Context) {
	q.mu.Lock()
	q.ctx = ctx
	for range min(len(q.ready), q.maxWorkers) {
		q.startWorker()
	}
	q.mu.Unlock()
	<-ctx.Done()
	q.mu.Lock()
	q.ready = nil // holding the lock also ensures that no worker starts later
	q.mu.Unlock()
	q.wg.Wait()
	q.mu.Lock()
	defer q.mu.Unlock()
	// Stopping the timers of a large cluster would delay the handover to another controller.
	go stopTimers(q.entries)
	q.entries = map[string]*entry{}
}

func stopTimers(entries map[string]*entry) {
	for _, e := range entries {
		e.stopTimer()
	}
}

// Add processes a key as soon as a worker is free. It does not block.
func (q *Queue) Add(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := q.entry(key)
	e.stopTimer()
	if e.pending {
		return
	}
	e.pending = true
	if !e.running {
		q.ready = append(q.ready, key)
		q.startWorker()
	}
}

// AddAfter processes a key after delay at the latest. Repeated calls do not postpone it.
func (q *Queue) AddAfter(key string, delay time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.setTimer(key, delay)
}

// The caller of the following methods must hold mu.

func (q *Queue) entry(key string) *entry {
	if q.entries[key] == nil {
		q.entries[key] = &entry{}
	}
	return q.entries[key]
}

func (q *Queue) isStopped() bool { return q.ctx != nil && q.ctx.Err() != nil }

func (q *Queue) setTimer(key string, delay time.Duration) {
	e, due := q.entry(key), time.Now().Add(delay)
	isDueSooner := e.pending || (e.timer != nil && !e.due.After(due))
	if isDueSooner || q.isStopped() {
		return
	}
	e.stopTimer()
	e.timer, e.due = time.AfterFunc(delay, func() { q.Add(key) }), due
}

func (e *entry) stopTimer() {
	if e.timer != nil {
		e.timer.Stop()
		e.timer = nil
	}
}

func (q *Queue) startWorker() {
	if q.ctx != nil && !q.isStopped() && q.workers < q.maxWorkers {
		q.workers++
		q.wg.Go(q.work)
	}
}

// work processes keys until none is ready.
func (q *Queue) work() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.ready) > 0 && !q.isStopped() {
		key := q.ready[0]
		q.ready = q.ready[1:]
		e := q.entries[key]
		e.pending, e.running = false, true
		q.mu.Unlock()
		again, err := q.process(q.ctx, key)
		q.mu.Lock()
		e.running = false
		if err == nil {
			e.failures = 0
		} else {
			e.failures++
			again = Backoff(e.failures)
		}
		switch {
		case e.pending:
			q.ready = append(q.ready, key)
		case again > 0:
			q.setTimer(key, again)
		case e.timer == nil:
			delete(q.entries, key)
		}
	}
	q.workers--
}
