//go:build linux

// Package oshost implements hostio.Host for the real operating system. It starts processes and reads and
// writes files.
//
// Invariant: no call blocks forever. A command may run for as long as it makes progress. If it stalls or its
// context is canceled, its entire process group is killed. If that has no effect, as for a process in
// uninterruptible sleep, the caller gets an error and the process is reaped in the background.
//
// The package must never use a shell or reveal the contents of Cmd.Stdin and Cmd.Secret.
package oshost

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Default settings of a Host.
const (
	// DefaultStallTimeout is how long a command may run without making progress.
	DefaultStallTimeout = 45 * time.Second
	// DefaultPollInterval is the interval between progress checks.
	DefaultPollInterval = time.Second
	// DefaultGracePeriod is how long a process may take to exit after each signal.
	DefaultGracePeriod = 5 * time.Second
	// DefaultMaxOutputBytes is the maximum number of bytes kept from each output stream.
	DefaultMaxOutputBytes = 8 << 20
)

// Host is the local host. Fields that are zero use their defaults.
type Host struct {
	StallTimeout   time.Duration
	PollInterval   time.Duration
	GracePeriod    time.Duration
	MaxOutputBytes int

	// stallOverride replaces StallTimeout unless it is zero.
	stallOverride atomic.Int64
	// pathLocks serializes writers of the same path, because they share a temporary file.
	pathLocks keyedMutex
	// reapers tracks the goroutines that wait for processes, including abandoned ones.
	reapers sync.WaitGroup
}

var _ hostio.Host = (*Host)(nil)

// SetStallTimeout replaces StallTimeout for the commands that start from now on; 0 undoes that.
func (h *Host) SetStallTimeout(d time.Duration) { h.stallOverride.Store(int64(d)) }

// New returns a Host with the default settings.
func New() *Host { return &Host{} }

// Wait waits for processes that could not be killed. It is needed only by tests and for an orderly shutdown.
func (h *Host) Wait() { h.reapers.Wait() }

func orDefault[T comparable](value, fallback T) T {
	var zero T
	if value == zero {
		return fallback
	}
	return value
}
