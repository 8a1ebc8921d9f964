// Package daemon provides the process handling that the controller and the satellite share: exit codes,
// signals and service manager notifications.
//
// Invariant: READY=1 is sent once, and only after the Work function has reported that it is ready. The
// package must not depend on what that function does.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Exit codes. They match LINSTOR's, which existing units and scripts rely on.
const (
	ExitOK       = 0
	ExitUsage    = 1
	ExitConfig   = 2
	ExitNetwork  = 20
	ExitCritical = 70
)

// Work is the main function of a daemon. It runs until the context is canceled, and calls ready with its
// listen address once it can serve requests.
type Work func(ctx context.Context, ready func(addr string)) error

// ServiceManager abstracts the service manager, so that tests can fake it.
type ServiceManager struct {
	// Notify sends a state such as READY=1.
	Notify func(state string) error
	// WatchdogTimeout is the maximum time between two watchdog notifications. Zero disables them.
	WatchdogTimeout time.Duration
	// CheckAlive checks that the daemon still responds at addr.
	CheckAlive func(ctx context.Context, addr string) error
}

// Systemd returns a Manager for the systemd instance that started this process, if any.
func Systemd(log *slog.Logger, alive func(context.Context, string) error) ServiceManager {
	interval, err := sd.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("cannot use the service manager's watchdog", "err", err)
	}
	return ServiceManager{WatchdogTimeout: interval, CheckAlive: alive, Notify: func(state string) error {
		_, err := sd.SdNotify(false, state)
		return err
	}}
}

// Run runs work until it returns or the process receives SIGTERM or SIGINT, and returns the exit code. A
// second signal terminates the process immediately.
func Run(log *slog.Logger, m ServiceManager, work Work) int {
	SetMemoryLimit()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	return Supervise(ctx, log, m, work)
}

// Supervise runs work until it returns or the context is canceled, and returns the exit code.
func Supervise(ctx context.Context, log *slog.Logger, m ServiceManager, work Work) int {
	notify := func(state string) {
		if err := m.Notify(state); err != nil {
			log.Warn("cannot notify the service manager", "op", state, "err", err)
		}
	}
	ready := make(chan string, 1)
	g, gctx := errgroup.WithContext(ctx)
	wctx, cancel := context.WithCancel(gctx)
	g.Go(func() error {
		defer cancel()
		return work(gctx, func(addr string) {
			select {
			case ready <- addr:
			default: // Only the first listener's address is needed.
			}
		})
	})
	g.Go(func() error {
		select {
		case addr := <-ready:
			notify(sd.SdNotifyReady)
			m.runWatchdog(wctx, log, addr, notify)
		case <-wctx.Done():
		}
		return nil
	})
	g.Go(func() error {
		<-wctx.Done()
		notify(sd.SdNotifyStopping)
		return nil
	})
	return exitCode(ctx, log, g.Wait())
}

// runWatchdog sends watchdog notifications as long as the liveness probe succeeds.
func (m ServiceManager) runWatchdog(ctx context.Context, log *slog.Logger, addr string, notify func(string)) {
	if m.WatchdogTimeout <= 0 {
		return
	}
	interval := m.WatchdogTimeout / 3
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		probe, cancel := context.WithTimeout(ctx, interval)
		err := m.CheckAlive(probe, addr)
		cancel()
		switch {
		case err == nil:
			notify(sd.SdNotifyWatchdog)
		case ctx.Err() == nil:
			log.Error("liveness probe failed; skipping the watchdog notification", "err", err)
		}
	}
}

func exitCode(ctx context.Context, log *slog.Logger, err error) int {
	switch {
	case err == nil, ctx.Err() != nil && errors.Is(err, context.Canceled):
		log.Info("stopped")
		return ExitOK
	case isListenError(err):
		log.Error("cannot use the listen address", "reason", explainListen(err))
		return ExitNetwork
	}
	attrs := []any{"err", err}
	if apiErr, ok := apierror.As(err); ok {
		attrs = append(attrs, "fix", apiErr.Correction)
	}
	log.Error("exiting because of an error", attrs...)
	return ExitCritical
}

// Fail prints an error and its correction for the user, and returns code.
func Fail(w io.Writer, code int, binary string, err error) int {
	fmt.Fprintf(w, "%s: %v\n", binary, err)
	if apiErr, ok := apierror.As(err); ok {
		for _, line := range []string{apiErr.Correction, apiErr.Details} {
			if line != "" {
				fmt.Fprintf(w, "  %s\n", line)
			}
		}
	}
	return code
}
