//go:build linux

package oshost

import (
	"context"
	"fmt"
	"log/slog"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
)

// WatchdogServiceCommand is the satellite's subcommand for RunWatchdogService.
const WatchdogServiceCommand = "watchdog"

// WatchdogSocket returns the path on which the watchdog service of a satellite listens.
func WatchdogSocket(s *config.Satellite) string {
	return filepath.Join(s.StateDir, "watchdog", "socket")
}

// RunWatchdogService serves the satellite that has the same state directory; see ServeHelpers. It returns the exit
// code.
func RunWatchdogService(st daemon.Streams, args []string, load func([]string) (*config.Satellite, error)) int {
	const binaryName = "holdfast-satellite"
	s, err := load(args)
	if err == nil && len(s.Args) > 0 {
		err = &config.UsageError{Message: fmt.Sprintf("unexpected argument %q", s.Args[0])}
	}
	if code, proceed := daemon.HandleStartup(st, binaryName, version.Get().String(), s, err); !proceed {
		return code
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	log := slog.New(slog.NewTextHandler(st.Err, nil))
	onReady := func(socket string) { log.Info("watchdog is ready", "socket", socket) }
	if err := ServeHelpers(ctx, WatchdogSocket(s), log, onReady); err != nil {
		return daemon.Fail(st.Err, 1, binaryName, err)
	}
	return daemon.ExitOK
}
