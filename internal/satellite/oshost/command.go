//go:build linux

package oshost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// ErrNoProgress is returned for a command that was killed because it made no progress. The command's outcome
// is unknown. Like other timeouts, the error matches context.DeadlineExceeded.
var ErrNoProgress = fmt.Errorf("no progress: %w", context.DeadlineExceeded)

// ErrUnkillable is returned for a command that did not exit after SIGKILL. The command may still modify the
// host.
var ErrUnkillable = errors.New("the process did not exit after SIGKILL")

// ErrOutputTooLong is returned for a command whose output exceeded the limit.
var ErrOutputTooLong = errors.New("output is too long")

// Run runs a command and waits for it to exit.
func (h *Host) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	if len(c.Argv) == 0 {
		return hostio.Result{}, errors.New("run: empty command")
	}
	if err := ctx.Err(); err != nil {
		return hostio.Result{}, fmt.Errorf("cannot run %s: %w", c.Argv[0], err)
	}
	limit := orDefault(h.MaxOutputBytes, DefaultMaxOutputBytes)
	stdout, stderr := &limitedBuffer{limit: limit, line: c.Line}, &limitedBuffer{limit: limit}
	// CommandContext is not used because it would kill only the process, not its group.
	p := exec.Command(c.Argv[0], c.Argv[1:]...)
	p.Env = append(environmentWithoutLocale(os.Environ()), c.Env...)
	p.Dir = "/"
	if len(c.Stdin) > 0 {
		p.Stdin = bytes.NewReader(c.Stdin)
	}
	if len(c.Secret) > 0 {
		pipe, err := filledPipe(c.Secret)
		if err != nil {
			return hostio.Result{}, fmt.Errorf("cannot run %s: %w", c.Argv[0], err)
		}
		defer pipe.Close()
		p.ExtraFiles = []*os.File{pipe}
	}
	p.Stdout, p.Stderr = stdout, stderr
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	// An orphaned child may keep the pipes open after the command has exited.
	p.WaitDelay = orDefault(h.GracePeriod, DefaultGracePeriod)
	if err := startProcess(p, c.Realtime); err != nil {
		return hostio.Result{}, fmt.Errorf("cannot run %s: %w", c.Argv[0], err)
	}
	done := make(chan error, 1)
	h.reapers.Go(func() { done <- p.Wait() })
	configured := orDefault(time.Duration(h.stallOverride.Load()), orDefault(h.StallTimeout, DefaultStallTimeout))
	err := h.await(ctx, p, done, orDefault(c.Timeout, configured))
	if err != nil {
		return hostio.Result{}, fmt.Errorf("cannot run %s: %w", c.Argv[0], err)
	}
	if stdout.truncated || stderr.truncated {
		return hostio.Result{}, fmt.Errorf("run %s: more than %d bytes: %w", c.Argv[0], limit, ErrOutputTooLong)
	}
	return hostio.Result{Stdout: stdout.buf, Stderr: stderr.buf, ExitCode: p.ProcessState.ExitCode()}, nil
}

// filledPipe returns the reading end of a pipe that holds data and has no writer.
func filledPipe(data []byte) (*os.File, error) {
	const minPipeBytes = 4096 // more data could block forever
	if len(data) > minPipeBytes {
		return nil, errors.New("the secret input is too long")
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	_, err = w.Write(data)
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// await waits for a command to exit. It returns nil if the command exited normally, with any exit code.
func (h *Host) await(ctx context.Context, p *exec.Cmd, done <-chan error, stallTimeout time.Duration) error {
	poll := time.NewTicker(orDefault(h.PollInterval, DefaultPollInterval))
	defer poll.Stop()
	monitor := newProgressMonitor(p.Process.Pid, time.Now())
	for {
		select {
		case err := <-done:
			return exitError(p, err)
		case <-ctx.Done():
			return h.kill(p.Process.Pid, done, ctx.Err())
		case now := <-poll.C:
			if stalled := monitor.stalledFor(now); stalled >= stallTimeout {
				return h.kill(p.Process.Pid, done, fmt.Errorf("stalled for %s: %w", stallTimeout, ErrNoProgress))
			}
		}
	}
}

// exitError returns nil if the command exited normally. It returns an error if the command was killed by a
// signal or could not be waited for, because its outcome is then unknown.
func exitError(p *exec.Cmd, err error) error {
	var exit *exec.ExitError
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay): // the command itself has succeeded
	case !errors.As(err, &exit):
		return err
	}
	if ws, ok := p.ProcessState.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		return fmt.Errorf("terminated by signal: %s", ws.Signal())
	}
	return nil
}

// kill sends SIGTERM and then SIGKILL to a command's process group. It returns reason, joined with
// ErrUnkillable if the command does not exit.
func (h *Host) kill(pid int, done <-chan error, reason error) error {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		// The group may already have exited, or may never exit. The select handles both cases.
		_ = syscall.Kill(-pid, sig)
		wait := time.NewTimer(orDefault(h.GracePeriod, DefaultGracePeriod))
		select {
		case <-done:
			wait.Stop()
			// Kill any processes that remain in the group.
			_ = syscall.Kill(-pid, syscall.SIGKILL)
			return reason
		case <-wait.C:
		}
	}
	return errors.Join(reason, ErrUnkillable)
}

// environmentWithoutLocale returns the environment without the locale and time zone settings, which would
// change the output of tools.
func environmentWithoutLocale(all []string) []string {
	out := make([]string, 0, len(all)+2)
	for _, kv := range all {
		if !strings.HasPrefix(kv, "LC_") && !strings.HasPrefix(kv, "LANG") && !strings.HasPrefix(kv, "TZ=") {
			out = append(out, kv)
		}
	}
	return append(out, "LC_ALL=C", "TZ=UTC")
}

// limitedBuffer keeps the first limit bytes that are written to it.
type limitedBuffer struct {
	buf       []byte
	limit     int
	truncated bool
	// line, if set, takes the complete lines out of the buffer.
	line func(string)
}

// Write never fails, so that a command with too much output is not interrupted halfway.
func (w *limitedBuffer) Write(p []byte) (int, error) {
	room := w.limit - len(w.buf)
	if len(p) > room {
		w.truncated = true
		w.buf = append(w.buf, p[:max(room, 0)]...)
		return len(p), nil
	}
	w.buf = append(w.buf, p...)
	if w.line != nil {
		end := bytes.LastIndexByte(w.buf, '\n') + 1
		for text := range strings.Lines(string(w.buf[:end])) {
			w.line(text)
		}
		w.buf = append(w.buf[:0], w.buf[end:]...)
	}
	return len(p), nil
}
