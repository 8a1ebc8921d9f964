package main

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
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
)

const watchdogCommand = "watchdog"

func watchdogSocket(s *config.Satellite) string {
	return filepath.Join(s.StateDir, "watchdog", "socket")
}

// runWatchdog serves the satellite that has the same state directory; see oshost.ServeHelpers.
func runWatchdog(st daemon.Streams, args []string) int {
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
	return helperExitCode(st, oshost.ServeHelpers(ctx, watchdogSocket(s), log, func(socket string) {
		log.Info("watchdog is ready", "socket", socket)
	}))
}
