//go:build linux

package oshost

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func TestMain(m *testing.M) {
	runAsHelper()
	goleak.VerifyTestMain(m)
}

func newFastHost() *Host {
	return &Host{StallTimeout: 100 * time.Millisecond, PollInterval: 5 * time.Millisecond, GracePeriod: 2 * time.Second}
}

func sh(script string, args ...string) hostio.Cmd {
	return hostio.Command(append([]string{"sh", "-c", script, "sh"}, args...)...)
}

func TestRunReturnsOutputAndExitCode(t *testing.T) {
	res, err := New().Run(t.Context(), sh(`echo out; echo err >&2; exit 3`))
	if err != nil {
		t.Fatal(err)
	}
	if string(res.Stdout) != "out\n" || string(res.Stderr) != "err\n" || res.ExitCode != 3 {
		t.Errorf("result = %q %q %d", res.Stdout, res.Stderr, res.ExitCode)
	}
}

func TestRunByLineHasNoLimit(t *testing.T) {
	h, count, last := New(), 0, ""
	h.MaxOutputBytes = 64 << 10
	_, err := hostio.RunByLine(t.Context(), h, sh(`seq 100000; printf end`), func(line string) {
		count, last = count+1, line
	})
	if err != nil || count != 100001 || last != "end" {
		t.Errorf("got %d lines, the last line %q and the error %v", count, last, err)
	}
}

func TestRunUsesNoShell(t *testing.T) {
	argv := []string{"echo", "$HOME", "a b", "*", "; exit 9"}
	res, err := New().Run(t.Context(), hostio.Command(argv...))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(res.Stdout), strings.Join(argv[1:], " ")+"\n"; got != want {
		t.Errorf("stdout = %q, want %q", got, want)
	}
}

func TestRunEnvironmentAndStdin(t *testing.T) {
	t.Setenv("LANG", "de_DE.UTF-8")
	t.Setenv("LC_MESSAGES", "de_DE.UTF-8")
	c := sh(`cat; echo "$LC_ALL/$LANG/$LC_MESSAGES"; pwd`)
	c.Stdin = []byte("secret\n")
	res, err := New().Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(res.Stdout), "secret\nC//\n/\n"; got != want {
		t.Errorf("stdout = %q, want %q", got, want)
	}
}

func TestRunPassesASecretBesideStdin(t *testing.T) {
	c := hostio.Cmd{Argv: []string{"cat", hostio.SecretPath, "-"}, Secret: []byte("one"), Stdin: []byte("two")}
	if res, err := New().Run(t.Context(), c); err != nil || string(res.Stdout) != "onetwo" {
		t.Errorf("stdout = %q, error %v", res.Stdout, err)
	}
}

func TestRunIgnoresUnreadStdin(t *testing.T) {
	c := sh(`exit 0`)
	c.Stdin = bytes.Repeat([]byte("x"), 1<<20)
	if _, err := New().Run(t.Context(), c); err != nil {
		t.Errorf("unread input caused an error: %v", err)
	}
}

func TestRunFailsIfOutcomeIsUnknown(t *testing.T) {
	done, cancel := context.WithCancel(t.Context())
	cancel()
	small := &Host{MaxOutputBytes: 10}
	for name, c := range map[string]struct {
		h    *Host
		ctx  context.Context
		cmd  hostio.Cmd
		want error
	}{
		"no such tool":     {New(), t.Context(), hostio.Command("holdfast-no-such-tool"), exec.ErrNotFound},
		"context canceled": {New(), done, sh("exit 0"), context.Canceled},
		"too much output":  {small, t.Context(), sh("echo 12345678901234567890"), ErrOutputTooLong},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := c.h.Run(c.ctx, c.cmd); !errors.Is(err, c.want) {
				t.Errorf("error = %v, want %v", err, c.want)
			}
		})
	}
	t.Run("empty command", func(t *testing.T) {
		if _, err := New().Run(t.Context(), hostio.Cmd{}); err == nil {
			t.Error("no error")
		}
	})
	t.Run("killed by a signal", func(t *testing.T) {
		if _, err := New().Run(t.Context(), sh("kill -9 $$")); err == nil || !strings.Contains(err.Error(), "signal") {
			t.Errorf("error = %v", err)
		}
	})
}

func TestRunKillsStalledCommand(t *testing.T) {
	dir := t.TempDir()
	pidFile := filepath.Join(dir, "pid")
	// The grandchild is in the process group, so it must be killed too.
	_, err := newFastHost().Run(t.Context(), sh(`sleep 600 & echo $! > "$1"; wait`, pidFile))
	if !errors.Is(err, ErrNoProgress) || !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("error = %v, want no progress", err)
	}
	wantDead(t, pidFile)
}

func TestRunKillsGroupThatIgnoresSIGTERM(t *testing.T) {
	h := newFastHost()
	h.GracePeriod = 50 * time.Millisecond
	pidFile := filepath.Join(t.TempDir(), "pid")
	_, err := h.Run(t.Context(), sh(`trap "" TERM; echo $$ > "$1"; while :; do sleep 600; done`, pidFile))
	if !errors.Is(err, ErrNoProgress) || errors.Is(err, ErrUnkillable) {
		t.Fatalf("error = %v, want no progress", err)
	}
	h.Wait()
	wantDead(t, pidFile)
}

func TestRunStopsOnCancel(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	pidFile := filepath.Join(t.TempDir(), "pid")
	go func() {
		defer cancel()
		for {
			if data, err := os.ReadFile(pidFile); (err == nil && len(data) > 0) || t.Context().Err() != nil {
				return
			}
		}
	}()
	_, err := New().Run(ctx, sh(`echo $$ > "$1"; exec sleep 600`, pidFile))
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("error = %v, want canceled", err)
	}
	wantDead(t, pidFile)
}

func TestRunUsesCommandStallTimeout(t *testing.T) {
	h := &Host{PollInterval: 5 * time.Millisecond, GracePeriod: 2 * time.Second}
	c := hostio.Command("sleep", "600")
	c.Timeout = 50 * time.Millisecond
	if _, err := h.Run(t.Context(), c); !errors.Is(err, ErrNoProgress) {
		t.Errorf("error = %v, want no progress", err)
	}
}

func TestRunAllowsSlowCommand(t *testing.T) {
	h := &Host{StallTimeout: time.Second, PollInterval: 20 * time.Millisecond}
	// The parent only waits. Its child does the work, for longer than the stall timeout.
	res, err := h.Run(t.Context(), sh(`timeout 2.5 yes > /dev/null; echo $?`))
	if err != nil {
		t.Fatalf("a command that made progress was aborted: %v", err)
	}
	if got := string(res.Stdout); got != "124\n" {
		t.Errorf("stdout = %q", got)
	}
}

func TestRunDoesNotWaitForDetachedChild(t *testing.T) {
	h := &Host{GracePeriod: 50 * time.Millisecond}
	pidFile := filepath.Join(t.TempDir(), "pid")
	res, err := h.Run(t.Context(), sh(`setsid sleep 600 & echo $! > "$1"; echo started`, pidFile))
	if err != nil || string(res.Stdout) != "started\n" {
		t.Errorf("result = %q, %v", res.Stdout, err)
	}
	killByPidFile(t, pidFile)
}

func TestUnkillableDoesNotBlock(t *testing.T) {
	p := exec.Command("sleep", "600")
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	h := &Host{GracePeriod: time.Millisecond}
	never := make(chan error)
	if err := h.kill(p.Process.Pid, never, ErrNoProgress); !errors.Is(err, ErrUnkillable) ||
		!errors.Is(err, ErrNoProgress) {
		t.Errorf("error = %v", err)
	}
	if err := p.Wait(); err == nil {
		t.Error("the process did not receive a signal")
	}
}

func TestProgressDetectsActivity(t *testing.T) {
	p := exec.Command("cat")
	in, err := p.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := p.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	echo := func() {
		if _, err := in.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(out, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	echo()
	start := time.Unix(1000, 0)
	pr := newProgressMonitor(p.Process.Pid, start)
	echo()
	if stalled := pr.stalledFor(start.Add(time.Minute)); stalled != 0 {
		t.Errorf("stalled for %s after doing work", stalled)
	}
	echo() // a second round trip ensures that cat has finished the first
	pr.stalledFor(start.Add(time.Minute))
	in.Close()
	if err := p.Wait(); err != nil {
		t.Fatal(err)
	}
	pr.stalledFor(start.Add(2 * time.Minute)) // exiting also counts as activity
	if stalled := pr.stalledFor(start.Add(3 * time.Minute)); stalled != time.Minute {
		t.Errorf("an exited process stalled for %s, want 1m", stalled)
	}
}

func wantDead(t *testing.T, pidFile string) {
	t.Helper()
	pid := readPid(t, pidFile)
	// A zombie that init has not reaped yet counts as dead.
	for deadline := time.Now().Add(20 * time.Second); ; {
		data, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) || bytes.Contains(data, []byte(") Z ")) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("process %d is still running", pid)
		}
	}
}

func killByPidFile(t *testing.T, pidFile string) {
	t.Helper()
	if err := syscall.Kill(readPid(t, pidFile), syscall.SIGKILL); err != nil {
		t.Errorf("kill: %v", err)
	}
}

func readPid(t *testing.T, pidFile string) int {
	t.Helper()
	data, err := os.ReadFile(pidFile)
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

func TestStallTimeoutCanBeChanged(t *testing.T) {
	h := &Host{StallTimeout: time.Hour, PollInterval: 5 * time.Millisecond}
	h.SetStallTimeout(50 * time.Millisecond)
	if _, err := h.Run(t.Context(), hostio.Command("sleep", "30")); !errors.Is(err, ErrNoProgress) {
		t.Errorf("error = %v, want no progress", err)
	}
}
