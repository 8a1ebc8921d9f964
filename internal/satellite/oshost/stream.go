//go:build linux

package oshost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// maxLineBytes is the length of the longest line that a stream delivers.
const maxLineBytes = 1 << 20

// maxStderrBytes is the number of bytes kept from a stream's standard error.
const maxStderrBytes = 4 << 10

var _ hostio.Streamer = (*Host)(nil)

// Stream runs a command and calls line for each line of its output, until the command exits or the context is
// canceled. The command may be idle indefinitely. Its process group is killed at the end.
func (h *Host) Stream(ctx context.Context, c hostio.Cmd, line func(string)) error {
	lines := &lineWriter{line: line}
	defer lines.stop()
	if err := h.runInto(ctx, c, lines); err != nil {
		return err
	}
	return fmt.Errorf("run %s: exited unexpectedly with code 0", c.Argv[0])
}

// runInto runs a command without a time limit. A nonzero exit code is an error.
func (h *Host) runInto(ctx context.Context, c hostio.Cmd, stdout io.Writer) error {
	if len(c.Argv) == 0 {
		return errors.New("run: empty command")
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("cannot run %s: %w", c.Argv[0], err)
	}
	stderr := &limitedBuffer{limit: maxStderrBytes}
	p := exec.Command(c.Argv[0], c.Argv[1:]...)
	p.Env = append(environmentWithoutLocale(os.Environ()), c.Env...)
	p.Dir = "/"
	if len(c.Stdin) > 0 {
		p.Stdin = bytes.NewReader(c.Stdin)
	}
	p.Stdout, p.Stderr = stdout, stderr
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.WaitDelay = orDefault(h.GracePeriod, DefaultGracePeriod)
	if err := p.Start(); err != nil {
		return fmt.Errorf("cannot run %s: %w", c.Argv[0], err)
	}
	done := make(chan error, 1)
	h.reapers.Go(func() { done <- p.Wait() })
	select {
	case <-ctx.Done():
		return fmt.Errorf("cannot run %s: %w", c.Argv[0], h.kill(p.Process.Pid, done, ctx.Err()))
	case err := <-done:
		// Kill any processes that remain in the group.
		_ = syscall.Kill(-p.Process.Pid, syscall.SIGKILL)
		if err = exitError(p, err); err != nil {
			return fmt.Errorf("cannot run %s: %w", c.Argv[0], err)
		}
	}
	if p.ProcessState.Success() {
		return nil
	}
	return fmt.Errorf("run %s: failed with exit code %d: %s",
		c.Argv[0], p.ProcessState.ExitCode(), strings.TrimSpace(string(stderr.buf)))
}

// lineWriter delivers complete lines until it is stopped.
type lineWriter struct {
	mu      sync.Mutex
	line    func(string)
	partial []byte
	skip    bool
	stopped bool
}

// Write never fails. It drops lines that are too long.
func (w *lineWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := len(p)
	for !w.stopped {
		head, tail, complete := bytes.Cut(p, []byte{'\n'})
		if len(w.partial)+len(head) > maxLineBytes {
			w.partial, w.skip = nil, true
		}
		if !w.skip {
			w.partial = append(w.partial, head...)
		}
		if !complete {
			break
		}
		if !w.skip {
			w.line(string(w.partial))
		}
		w.partial, w.skip, p = w.partial[:0], false, tail
	}
	return n, nil
}

// stop ensures that no line is delivered after the stream has ended.
func (w *lineWriter) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
}
