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

// lockedRand is a random source for goroutines that run concurrently with the driver.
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

func (d *lockedRand) upTo(limit time.Duration) time.Duration {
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

// busyLoopDetector detects a satellite that is in a busy loop: it runs far more commands per second than the
// hundred that real work needs.
type busyLoopDetector struct {
	s     *simulation
	mu    sync.Mutex
	since time.Time
	last  []string
}

const maxCommandsPerSecond = 1500

func (c *busyLoopDetector) record(cmd hostio.Cmd) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.Sub(c.since) > time.Second {
		c.since, c.last = now, c.last[:0]
	}
	c.last = append(c.last, cmd.String())
	if len(c.last) > maxCommandsPerSecond {
		panic("a satellite is running commands in a busy loop:\n" + strings.Join(c.last[len(c.last)-60:], "\n") + "\n" +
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

func (h *slowHost) wait(ctx context.Context) {
	perturbSchedule()
	if d := h.rnd.upTo(h.maxDelay); d > 0 {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
}

func (h *slowHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	h.wait(ctx)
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
	h.wait(ctx)
	return h.Host.WriteFile(ctx, f)
}

func (h *slowHost) Remove(ctx context.Context, path string) error {
	h.wait(ctx)
	return h.Host.Remove(ctx, path)
}
