package promoter

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// worker starts and stops the services of one resource. It checks the state at every step, so that a start
// can be repeated.
type worker struct {
	cfg  *reactor.Service
	host hostio.Host
	log  *slog.Logger
}

// start promotes the resource and starts its services in order. If resumed is set, services that are already
// running are left alone. If it is not set, no service can be running yet, so start skips that check, which
// would only delay clients.
func (w worker) start(ctx context.Context, resumed bool) reactor.Outcome {
	w.writeRecord(ctx)
	if !resumed && w.cfg.IsGatewayTarget {
		// The target may have been reported as stopped since the files were last polled.
		if _, err := w.host.ReadFile(ctx, w.cfg.Path); errors.Is(err, fs.ErrNotExist) {
			w.removeRecord(ctx)
			return reactor.Refused
		}
	}
	if !resumed && !w.promote(ctx) {
		return reactor.Refused
	}
	failed := false
	for _, e := range w.cfg.Start {
		if err := w.startEntry(ctx, e, resumed); err != nil {
			if ctx.Err() != nil {
				return reactor.Failed // the caller that canceled stops the services
			}
			w.log.Error("failed to start a service", "err", err)
			failed = true
			if !w.cfg.ContinueOnError {
				break
			}
		}
	}
	if failed && !w.cfg.TolerateFailure {
		w.stop(ctx)
		return reactor.Failed
	}
	w.log.Info("services are running on this node")
	return reactor.Done
}

// promote makes this node Primary and reports whether that succeeded.
func (w worker) promote(ctx context.Context) bool {
	_, err := hostio.RunChecked(ctx, w.host, hostio.Command("drbdsetup", "primary", w.cfg.Resource))
	if err != nil && ctx.Err() == nil {
		w.log.Info("promotion failed; another node may have been faster", "err", err)
		w.removeRecord(ctx)
	}
	return err == nil
}

// startEntry starts an entry unless it is already running, because some agents interrupt their clients if
// they are started again.
func (w worker) startEntry(ctx context.Context, e reactor.Entry, resumed bool) error {
	if resumed && e.Script == "" {
		if running, err := IsRunning(ctx, w.host, e, w.cfg.Resource); err != nil || running {
			return err
		}
	}
	return runAction(ctx, w.host, e, w.cfg.Resource, start)
}

// stop stops all services in reverse order and demotes the resource. It returns only when that is done or the
// context is canceled.
func (w worker) stop(ctx context.Context) {
	entries := slices.Clone(w.cfg.Start)
	slices.Reverse(entries)
	if len(w.cfg.Stop) > 0 {
		entries = w.cfg.Stop
	}
	remaining := w.stopEntries(ctx, entries)
	for round := 1; slices.ContainsFunc(remaining, outlivesDemotion) && ctx.Err() == nil; round++ {
		if round == stopRounds {
			w.runFailureAction(ctx)
			break
		}
		sleep(ctx, retryDelay)
		remaining = w.stopEntries(ctx, remaining)
	}
	w.demoteWithRetry(ctx)
	for len(remaining) > 0 && ctx.Err() == nil {
		sleep(ctx, retryDelay)
		remaining = w.stopEntries(ctx, remaining)
	}
	if ctx.Err() == nil {
		w.removeRecord(ctx)
	}
}

// stopRounds is the number of attempts to stop the services before the node fences itself.
const stopRounds = 3

// outlivesDemotion reports whether an entry would conflict with the next Primary, as an IP address does. A
// mount only gets I/O errors.
func outlivesDemotion(e reactor.Entry) bool { return e.Agent == nil || e.Agent.Type != "Filesystem" }

// demoteWithRetry demotes the resource and retries until it succeeds.
func (w worker) demoteWithRetry(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; failures++ {
		err := w.demote(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		w.log.Error("cannot demote the resource; other nodes cannot take over its services", "err", err)
		if failures == 0 {
			w.runFailureAction(ctx)
		}
		sleep(ctx, retryDelay)
	}
}

// stopEntries stops entries and returns those that failed to stop and are still running.
func (w worker) stopEntries(ctx context.Context, entries []reactor.Entry) (remaining []reactor.Entry) {
	for _, e := range entries {
		if e.Script != "" && len(w.cfg.Stop) == 0 {
			continue // a start script cannot be used to stop a service
		}
		err := runAction(ctx, w.host, e, w.cfg.Resource, stop)
		if err != nil && ctx.Err() == nil {
			w.log.Warn("failed to stop a service; retrying once", "err", err)
			err = runAction(ctx, w.host, e, w.cfg.Resource, stop)
		}
		if err == nil {
			continue
		}
		w.log.Error("failed to stop a service", "err", err)
		if running, _ := IsRunning(ctx, w.host, e, w.cfg.Resource); running && e.Script == "" {
			remaining = append(remaining, e)
		}
	}
	return remaining
}

func (w worker) demote(ctx context.Context) error {
	r, err := hostio.RunChecked(ctx, w.host, hostio.Command("drbdsetup", "secondary", w.cfg.Resource))
	if r.ExitCode == exitUnknownResource {
		// A resource that does not exist in the kernel is no reason to fence the node.
		if _, known, err := queryState(ctx, w.host, w.cfg.Resource); err == nil && !known {
			return nil
		}
	}
	if err == nil || !w.cfg.ForceSecondary {
		return err
	}
	w.log.Warn("the device is still open; forcing demotion, so its users will get I/O errors", "err", err)
	_, err = hostio.RunChecked(ctx, w.host, hostio.Command("drbdsetup", "secondary", "--force", w.cfg.Resource))
	return err
}

// runFailureAction runs the configured on-drbd-demote-failure action.
func (w worker) runFailureAction(ctx context.Context) {
	action, mode, _ := strings.Cut(string(w.cfg.DemoteFailureAction), "-")
	if action == "" || w.cfg.DemoteFailureAction == reactor.FailureNone {
		return
	}
	argv := []string{"systemctl", action}
	// systemctl takes --force once for the mode "force" and twice for "immediate".
	for range slices.Index([]string{"", "force", "immediate"}, mode) {
		argv = append(argv, "--force")
	}
	w.log.Error("taking this node out of service as configured by on-drbd-demote-failure", "action",
		w.cfg.DemoteFailureAction)
	_, err := hostio.RunChecked(ctx, w.host, hostio.Command(argv...))
	if err != nil && mode == "immediate" {
		// If systemd does not work, use the kernel's SysRq trigger.
		key := map[string]string{"reboot": "b", "poweroff": "o"}[action]
		_, err = hostio.RunChecked(ctx, w.host, hostio.Cmd{
			Argv:  []string{"tee", "/proc/sysrq-trigger"},
			Stdin: []byte(key),
		})
	}
	if err != nil {
		w.log.Error("the on-drbd-demote-failure action failed; the node stays in service", "err", err)
	}
}

// freezeOrThaw freezes or thaws the processes of the services.
func (w worker) freezeOrThaw(ctx context.Context, op reactor.Action) {
	for _, e := range w.cfg.Start {
		if !strings.HasSuffix(e.Unit, ".service") {
			continue
		}
		if _, err := hostio.RunChecked(ctx, w.host, hostio.Command("systemctl", string(op), "--", e.Unit)); err != nil {
			w.log.Error("failed to freeze or thaw a service", "err", err)
		}
	}
}

// findStopped returns the name of the first service that is no longer running, or "".
func (w worker) findStopped(ctx context.Context) string {
	for _, e := range w.cfg.Start {
		running, err := IsRunning(ctx, w.host, e, w.cfg.Resource)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			// The state is unknown, so take no action.
			w.log.Warn("cannot monitor a service", "err", err)
			continue
		}
		if !running {
			return e.Name(w.cfg.Resource)
		}
	}
	return ""
}

// anyRunning reports whether an earlier run of the satellite has left services running.
func (w worker) anyRunning(ctx context.Context) (bool, error) {
	var errs []error
	for _, e := range w.cfg.Start {
		running, err := IsRunning(ctx, w.host, e, w.cfg.Resource)
		if running {
			return true, nil
		}
		errs = append(errs, err)
	}
	return false, errors.Join(errs...)
}

// sleep waits for d or until the context is canceled.
func sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

// StartUntil promotes a resource and starts the first count entries of its start list, for debugging. The
// promoter must not manage the resource on this node at the same time.
func StartUntil(ctx context.Context, h hostio.Host, s reactor.Service, count int) error {
	if _, err := hostio.RunChecked(ctx, h, hostio.Command("drbdsetup", "primary", s.Resource)); err != nil {
		return fmt.Errorf("cannot promote %s (first disable its promoter configuration on the other nodes): %w",
			s.Resource, err)
	}
	for _, e := range s.Start[:count] {
		if err := (worker{cfg: &s, host: h}).startEntry(ctx, e, true); err != nil {
			return err
		}
	}
	return nil
}
