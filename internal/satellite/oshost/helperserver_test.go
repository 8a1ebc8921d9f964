//go:build linux

package oshost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const dyingSatellite = "dying-satellite"

// runAsHelper exits after doing its work if the test binary was started as a helper or a satellite.
func runAsHelper() {
	if len(os.Args) < 2 {
		return
	}
	var err error
	switch args := os.Args[2:]; os.Args[1] {
	case FreezeCommand:
		err = RunFreeze(args, os.Stdin, os.Stdout)
	case WatchdogCommand:
		err = RunWatchdog(os.Stdin, New())
	case dyingSatellite:
		err = beginSnapshot(args[0], args[1], args[2])
	default:
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func beginSnapshot(socket, dir, device string) error {
	h := Helpers{Socket: socket}
	thaw, err := Freezer{Dir: dir, Helpers: h}.Freeze(context.Background(), device, time.Hour)
	if thaw == nil {
		return errors.Join(errors.New("not frozen"), err)
	}
	_, err = h.StartWatchdog(time.Hour, []hostio.Cmd{hostio.Command("touch", filepath.Join(dir, "resumed"))})
	return err
}

// serveHelpers starts a server. stop waits for its helpers.
func serveHelpers(t *testing.T) (socket string, stop func()) {
	t.Helper()
	t.Chdir(t.TempDir()) // the length of a socket's path is limited
	ctx, cancel := context.WithCancel(t.Context())
	ready, done := make(chan string), make(chan error)
	go func() { done <- ServeHelpers(ctx, "watchdog/socket", slog.Default(), func(s string) { ready <- s }) }()
	select {
	case socket = <-ready:
	case err := <-done:
		t.Error(err)
		close(done)
	}
	return socket, func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func TestHelpersOutliveContainer(t *testing.T) {
	m, dir := mount(t, "ext4", "rw"), t.TempDir()
	socket, stop := serveHelpers(t)
	satellite := exec.Command("/proc/self/exe", dyingSatellite, socket, dir, m.device)
	// When the first process of the namespace exits, the kernel kills all others.
	satellite.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if out, err := satellite.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	stop()
	if _, err := os.Stat(filepath.Join(dir, "resumed")); err != nil {
		t.Errorf("the watchdog has not run: %v", err)
	}
	m.wantFrozen(false)
}

func TestServedHelperReportsFailure(t *testing.T) {
	socket, stop := serveHelpers(t)
	defer stop()
	for command, want := range map[string]string{FreezeCommand: "requires the path", "leave": "unknown helper"} {
		p, err := Helpers{Socket: socket}.start(command)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.wait(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", command, err, want)
		}
	}
}

func TestFreezeWithAndWithoutServer(t *testing.T) {
	m := mount(t, "ext4", "rw")
	socket, stop := serveHelpers(t)
	freezeAndThaw := func() {
		f := Freezer{Dir: t.TempDir(), Helpers: Helpers{Socket: socket, Log: slog.Default()}}
		thaw, err := f.Freeze(t.Context(), m.device, time.Hour)
		if thaw == nil {
			t.Fatalf("not frozen: %v", err)
		}
		m.wantFrozen(true)
		if err := thaw(t.Context()); err != nil {
			t.Error(err)
		}
		m.wantFrozen(false)
	}
	freezeAndThaw()
	stop()
	freezeAndThaw()
}

func TestSecondServerIsRefused(t *testing.T) {
	socket, stop := serveHelpers(t)
	defer stop()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := ServeHelpers(ctx, socket, slog.Default(), func(string) { cancel() }); err == nil {
		t.Error("a second server has taken the socket")
	}
}

func TestNewSatelliteWaitsForEarlierWatchdogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s helperServer
		s.admitWatchdog("old")
		time.AfterFunc(time.Minute, s.watchdogs.Done)
		start := time.Now()
		s.admitWatchdog("new")
		s.admitWatchdog("new")
		if waited := time.Since(start); waited != time.Minute {
			t.Errorf("waited for %s, want a minute", waited)
		}
	})
}
