package sim_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// lockedRand is a random source for goroutines that run concurrently with the simulation's main goroutine.
type lockedRand struct {
	mu  sync.Mutex
	rnd *rand.Rand
}

func newLockedRand(seed, stream uint64) *lockedRand {
	return &lockedRand{rnd: rand.New(rand.NewPCG(seed, stream))}
}

func (d *lockedRand) chance(p float64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rnd.Float64() < p
}

func (d *lockedRand) durationUpTo(limit time.Duration) time.Duration {
	if limit <= 0 {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Duration(d.rnd.Int64N(int64(limit)))
}

// slowHost delays every host operation, so that other events can happen in between.
type slowHost struct {
	hostio.Host
	rnd      *lockedRand
	maxDelay time.Duration
	detector busyLoopDetector
}

// busyLoopDetector detects a satellite that is in a busy loop. Real work needs about a hundred commands per
// second, far fewer than maxCommandsPerSecond.
type busyLoopDetector struct {
	s      *simulation
	mu     sync.Mutex
	since  time.Time
	recent []string
}

const maxCommandsPerSecond = 1500

func (c *busyLoopDetector) record(cmd hostio.Cmd) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.Sub(c.since) > time.Second {
		c.since, c.recent = now, c.recent[:0]
	}
	c.recent = append(c.recent, cmd.String())
	if len(c.recent) > maxCommandsPerSecond {
		panic("a satellite is running commands in a busy loop:\n" + strings.Join(c.recent[len(c.recent)-60:],
			"\n") + "\n" +
			c.s.failureReport())
	}
}

// perturbSchedule occasionally yields to other goroutines. It uses the process's random source rather than
// the seed, as select does, so that the same seed can run with different interleavings.
func perturbSchedule() {
	for range rand.IntN(8) - 4 {
		runtime.Gosched()
	}
	if rand.IntN(40) == 0 {
		time.Sleep(time.Duration(rand.IntN(1000)) * time.Microsecond)
	}
}

func (h *slowHost) delay(ctx context.Context) {
	perturbSchedule()
	if d := h.rnd.durationUpTo(h.maxDelay); d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
}

func (h *slowHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	h.delay(ctx)
	h.detector.record(c)
	defer perturbSchedule()
	return h.Host.Run(ctx, c)
}

// Stream forwards to the wrapped host.
func (h *slowHost) Stream(ctx context.Context, c hostio.Cmd, line func(string)) error {
	s, ok := h.Host.(hostio.Streamer)
	if !ok {
		return errors.New("the host does not support streaming")
	}
	return s.Stream(ctx, c, line)
}

func (h *slowHost) WriteFile(ctx context.Context, f hostio.File) error {
	h.delay(ctx)
	return h.Host.WriteFile(ctx, f)
}

func (h *slowHost) Remove(ctx context.Context, path string) error {
	h.delay(ctx)
	return h.Host.Remove(ctx, path)
}
