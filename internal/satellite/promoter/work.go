package promoter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// worker starts and stops the services of one resource. It looks again after every step,
// so that a start can be repeated.
type worker struct {
	cfg  *reactor.Service
	host hostio.Host
	log  *slog.Logger
}

// start promotes the resource and starts its services in order. Where they are resumed, what runs
// already stays; else nothing can run yet, and clients wait: nobody is asked first.
func (w worker) start(ctx context.Context, resumed bool) reactor.Outcome {
	w.record(ctx)
	if !resumed && !w.promote(ctx) {
		return reactor.Refused
	}
	failed := false
	for _, e := range w.cfg.Start {
		if err := w.startEntry(ctx, e, resumed); err != nil {
			if ctx.Err() != nil {
				return reactor.Failed // whoever has ended it stops everything
			}
			w.log.Error("service does not start", "err", err)
			if failed = true; !w.cfg.GoOn {
				break
			}
		}
	}
	if failed && !w.cfg.Lenient {
		w.stop(ctx)
		return reactor.Failed
	}
	w.log.Info("services run on this node")
	return reactor.Done
}

// promote tells whether DRBD has made this node Primary.
func (w worker) promote(ctx context.Context) bool {
	_, err := hostio.Must(ctx, w.host, hostio.Command("drbdsetup", "primary", w.cfg.Resource))
	if err != nil && ctx.Err() == nil {
		w.log.Info("another node may be faster: the resource was not promoted", "err", err)
		w.forget(ctx)
	}
	return err == nil
}

// startEntry starts an entry unless it runs: some agents interrupt their clients when they
// are started again.
func (w worker) startEntry(ctx context.Context, e reactor.Entry, resumed bool) error {
	if resumed && e.Script == "" {
		if on, err := Runs(ctx, w.host, e, w.cfg.Resource); err != nil || on {
			return err
		}
	}
	return ask(ctx, w.host, e, w.cfg.Resource, start)
}

// stop stops all services, the last one first, and lets the resource go. It ends only when
// that is done or the context ends.
func (w worker) stop(ctx context.Context) {
	entries := slices.Clone(w.cfg.Start)
	slices.Reverse(entries)
	if len(w.cfg.Stop) > 0 {
		entries = w.cfg.Stop
	}
	left := w.stopEntries(ctx, entries)
	for round := 1; slices.ContainsFunc(left, outlivesDemotion) && ctx.Err() == nil; round++ {
		if round == stopRounds {
			w.giveUp(ctx)
			break
		}
		rest(ctx, retry)
		left = w.stopEntries(ctx, left)
	}
	w.release(ctx)
	for len(left) > 0 && ctx.Err() == nil {
		rest(ctx, retry)
		left = w.stopEntries(ctx, left)
	}
	if ctx.Err() == nil {
		w.forget(ctx)
	}
}

// stopRounds is how often services are asked to stop before the node fences itself.
const stopRounds = 3

// outlivesDemotion tells whether an entry would be in the way of the next Primary, as an address is.
// A mount only gets errors.
func outlivesDemotion(e reactor.Entry) bool { return e.Agent == nil || e.Agent.Type != "Filesystem" }

// release demotes the resource, however long that takes.
func (w worker) release(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; failures++ {
		err := w.demote(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		w.log.Error("the resource cannot be let go; other nodes cannot take its services over", "err", err)
		if failures == 0 {
			w.giveUp(ctx)
		}
		rest(ctx, retry)
	}
}

// stopEntries returns the entries that have failed to stop and are seen to run.
func (w worker) stopEntries(ctx context.Context, entries []reactor.Entry) (left []reactor.Entry) {
	for _, e := range entries {
		if e.Script != "" && len(w.cfg.Stop) == 0 {
			continue // a script that starts something is no way to stop it
		}
		err := ask(ctx, w.host, e, w.cfg.Resource, stop)
		if err != nil && ctx.Err() == nil {
			w.log.Warn("service does not stop; trying once more", "err", err)
			err = ask(ctx, w.host, e, w.cfg.Resource, stop)
		}
		if err == nil {
			continue
		}
		w.log.Error("service was not stopped", "err", err)
		if on, _ := Runs(ctx, w.host, e, w.cfg.Resource); on && e.Script == "" {
			left = append(left, e)
		}
	}
	return left
}

func (w worker) demote(ctx context.Context) error {
	r, err := hostio.Must(ctx, w.host, hostio.Command("drbdsetup", "secondary", w.cfg.Resource))
	if r.ExitCode == exitUnknown {
		// A resource that the kernel does not have is no reason to fence the node.
		if _, known, err := state(ctx, w.host, w.cfg.Resource); err == nil && !known {
			return nil
		}
	}
	if err == nil || !w.cfg.ForceSecondary {
		return err
	}
	w.log.Warn("the device is still open; whatever uses it gets errors from now on", "err", err)
	_, err = hostio.Must(ctx, w.host, hostio.Command("drbdsetup", "secondary", "--force", w.cfg.Resource))
	return err
}

// giveUp does with the node what is configured for this case.
func (w worker) giveUp(ctx context.Context) {
	action, how, _ := strings.Cut(string(w.cfg.Failure), "-")
	if action == "" || w.cfg.Failure == reactor.FailureNone {
		return
	}
	argv := []string{"systemctl", action}
	for range slices.Index([]string{"", "force", "immediate"}, how) {
		argv = append(argv, "--force")
	}
	w.log.Error("this node is taken out of service, as on-drbd-demote-failure says", "action", w.cfg.Failure)
	_, err := hostio.Must(ctx, w.host, hostio.Command(argv...))
	if err != nil && how == "immediate" {
		// Without a working systemd the kernel does the same.
		key := map[string]string{"reboot": "b", "poweroff": "o"}[action]
		_, err = hostio.Must(ctx, w.host, hostio.Cmd{Argv: []string{"tee", "/proc/sysrq-trigger"}, Stdin: []byte(key)})
	}
	if err != nil {
		w.log.Error("the node stays in service", "err", err)
	}
}

// hold freezes the services' processes, or lets them go on.
func (w worker) hold(ctx context.Context, do reactor.Do) {
	for _, e := range w.cfg.Start {
		if !strings.HasSuffix(e.Unit, ".service") {
			continue
		}
		if _, err := hostio.Must(ctx, w.host, hostio.Command("systemctl", string(do), "--", e.Unit)); err != nil {
			w.log.Error("service was not held or let go on", "err", err)
		}
	}
}

// broken is the first service that does not run any more; empty for none.
func (w worker) broken(ctx context.Context) string {
	for _, e := range w.cfg.Start {
		on, err := Runs(ctx, w.host, e, w.cfg.Resource)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			// Nothing is known, so nothing is done.
			w.log.Warn("service could not be asked", "err", err)
			continue
		}
		if !on {
			return e.Name(w.cfg.Resource)
		}
	}
	return ""
}

// anyRuns tells whether an earlier run of the satellite has left services running.
func (w worker) anyRuns(ctx context.Context) (bool, error) {
	var errs []error
	for _, e := range w.cfg.Start {
		on, err := Runs(ctx, w.host, e, w.cfg.Resource)
		if on {
			return true, nil
		}
		errs = append(errs, err)
	}
	return false, errors.Join(errs...)
}

// rest waits, or until the context ends.
func rest(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

// StartUntil promotes a resource and starts the first entries of its start list, for debugging. No
// promoter may tend the resource on this node meanwhile.
func StartUntil(ctx context.Context, h hostio.Host, s reactor.Service, count int) error {
	if _, err := hostio.Must(ctx, h, hostio.Command("drbdsetup", "primary", s.Resource)); err != nil {
		return fmt.Errorf("promote %s; disable its file on the other nodes first: %w", s.Resource, err)
	}
	for _, e := range s.Start[:count] {
		if err := (worker{cfg: &s, host: h}).startEntry(ctx, e, true); err != nil {
			return err
		}
	}
	return nil
}
