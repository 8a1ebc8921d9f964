//go:build linux

package oshost_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

func script(text string) hostio.Cmd { return hostio.Command("sh", "-c", text) }

// waitForExit waits for a process to exit, which may take a moment.
func waitForExit(t *testing.T, pid int) {
	t.Helper()
	for range 1000 {
		if errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			return
		}
		time.Sleep(5 * time.Millisecond)
	}
	t.Errorf("process %d is still running", pid)
}

func TestStreamDeliversLines(t *testing.T) {
	h := oshost.New()
	defer h.Wait()
	var got []string
	err := h.Stream(context.Background(), script(`printf 'one\ntwo\n\nthr'; printf 'ee\nhalf'; echo wrong >&2; exit 3`),
		func(l string) { got = append(got, l) })
	if want := []string{"one", "two", "", "three"}; !slices.Equal(got, want) {
		t.Errorf("lines %q, want %q", got, want)
	}
	if err == nil || !strings.Contains(err.Error(), "exit code 3: wrong") {
		t.Errorf("error: %v", err)
	}
}

// TestStreamStopsOnCancel checks that canceling the context stops an idle stream and its children, and that
// no lines are delivered afterwards.
func TestStreamStopsOnCancel(t *testing.T) {
	h := &oshost.Host{
		GracePeriod:  200 * time.Millisecond,
		StallTimeout: time.Millisecond,
		PollInterval: time.Millisecond,
	}
	defer h.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var pids []int
	err := h.Stream(ctx, script(`sleep 1000 & echo $!; echo $$; trap '' TERM; wait`), func(l string) {
		pid, err := strconv.Atoi(l)
		if err != nil {
			t.Errorf("line %q", l)
		}
		if pids = append(pids, pid); len(pids) == 2 {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) || len(pids) != 2 {
		t.Fatalf("error %v after %v", err, pids)
	}
	for _, pid := range pids {
		waitForExit(t, pid)
	}
	if err := h.Stream(ctx, script("echo no"), func(string) {
		t.Error("the command was run")
	}); !errors.Is(err, context.Canceled) {
		t.Errorf("stream with a canceled context: %v", err)
	}
}

func TestStreamFailsForMissingTool(t *testing.T) {
	if err := oshost.New().Stream(context.Background(), hostio.Command("no-such-tool-here"),
		func(string) {}); err == nil {
		t.Error("no error")
	}
}
