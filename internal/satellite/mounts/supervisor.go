package mounts

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/agent"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

const (
	// pollInterval limits how long the controller is unaware of a mount, and a file system of a larger device.
	pollInterval  = 500 * time.Millisecond
	retryInterval = 10 * time.Second
)

// Volumes is the supervisor's view of the agent.
type Volumes interface {
	Devices() []agent.Device
	Rescan(resource string)
	SetMountProblems(byResource map[string]string)
	SetFilledSizes(byResource map[string]map[int]int64)
}

// Supervisor mounts the volumes of a table after a boot, and grows their file systems.
type Supervisor struct {
	Table   Table
	Volumes Volumes
	Log     *slog.Logger

	// states holds what is known about each entry, by key.
	states       map[string]*state
	tableProblem string
	// mounts is read at the start of a pass, and after each mount.
	mounts mountList
}

type state struct {
	resource string
	mounted  bool
	// grownKiB is the size of the device that the file system is known to fill.
	grownKiB int64
	// problem is the last error that was logged.
	problem string
	retryAt time.Time
}

// Run keeps the mounts until ctx is done. It calls started after its first attempt at all of them.
func (sv *Supervisor) Run(ctx context.Context, started func()) {
	sv.pass(ctx, time.Now())
	started()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-ticker.C:
			sv.pass(ctx, now)
		}
	}
}

func (sv *Supervisor) pass(ctx context.Context, now time.Time) {
	lock, err := sv.Table.lock(false)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EAGAIN) {
		return // nothing has ever been mounted, or a command is running
	}
	if err == nil {
		defer lock.Close()
		err = sv.keepAll(ctx, now)
	}
	if isNew(&sv.tableProblem, err) {
		sv.Log.Warn("cannot read all mounts", "err", err)
	}
}

// isNew reports whether err differs from the last error, which it replaces. A lasting problem is logged only once.
func isNew(last *string, err error) bool {
	previous := *last
	*last = ""
	if err != nil {
		*last = err.Error()
	}
	return err != nil && *last != previous
}

func (sv *Supervisor) keepAll(ctx context.Context, now time.Time) error {
	entries, errs := sv.Table.entries()
	var devices []agent.Device
	if len(entries) > 0 {
		var err error
		if sv.mounts, err = sv.Table.mounts(ctx); err != nil {
			return err
		}
		devices = sv.Volumes.Devices()
	}
	old := sv.states
	sv.states = map[string]*state{}
	var waiting []string
	problems := map[string]string{}
	for _, e := range entries {
		s := old[e.key()]
		if s == nil {
			s = &state{resource: e.Resource}
		}
		sv.states[e.key()] = s
		delete(old, e.key())
		// The outer volume would hide one that is mounted within its directory.
		if slices.ContainsFunc(waiting, func(dir string) bool { return strings.HasPrefix(e.Dir, dir+"/") }) {
			continue
		}
		if !now.Before(s.retryAt) {
			err := sv.keep(ctx, e, s, devices)
			if err != nil && !errors.Is(err, errNotReady) {
				s.retryAt = now.Add(retryInterval)
			}
			if isNew(&s.problem, err) {
				sv.Log.Warn("cannot mount or grow a volume", "res", e.Resource, "path", e.Dir, "err", err)
			}
		}
		if s.problem != "" {
			problems[strings.ToLower(e.Resource)] = e.Dir + ": " + s.problem
		} else if s.mounted && e.HidesFiles {
			problems[strings.ToLower(e.Resource)] = e.Dir + ": " + hiddenFiles
		}
		if !s.mounted && e.Boot != sv.Table.Boot {
			waiting = append(waiting, e.Dir)
		}
	}
	sv.Volumes.SetMountProblems(problems)
	sv.Volumes.SetFilledSizes(sv.filledSizes(entries))
	for _, s := range old {
		sv.Volumes.Rescan(s.resource)
	}
	return errs
}

func (e Entry) isNameOf(d agent.Device) bool {
	return strings.EqualFold(d.Resource, e.Resource) && d.Number == e.Number
}

// keep mounts or grows one volume, if that is due.
func (sv *Supervisor) keep(ctx context.Context, e Entry, s *state, devices []agent.Device) error {
	var d agent.Device
	if i := slices.IndexFunc(devices, e.isNameOf); i >= 0 {
		d = devices[i]
	}
	if e.Boot != sv.Table.Boot && e.AtBoot {
		if err := sv.mountAfterBoot(ctx, &e, d); err != nil {
			return err
		}
	}
	if mounted := e.Boot == sv.Table.Boot && sv.mounts.shows(e.Device, e.Dir); mounted != s.mounted {
		s.mounted, s.grownKiB = mounted, 0
		sv.Volumes.Rescan(e.Resource)
	}
	if !s.mounted || !d.Current || d.Path != e.Device {
		return nil
	}
	if d.UUID != e.UUID {
		// The storage below the mounted device has been replaced, so this is still the volume that the user wants.
		e.UUID = d.UUID
		return sv.Table.put(e)
	}
	if m, _ := sv.mounts.on(e.Dir); m.ReadOnly || d.UsableKiB <= s.grownKiB {
		return nil
	}
	if err := sv.Table.grow(ctx, e); err != nil {
		return err
	}
	s.grownKiB = d.UsableKiB
	return nil
}

const hiddenFiles = "the volume hides files that were written to the directory while it was not mounted; " +
	"unmount it, move them away, and mount it again"

var (
	errNotReady = errors.New("the volume is locked, or waits for its disk or its peers; it is mounted once it is ready")
	errGone     = errors.New("the volume has been deleted, moved or rolled back; run 'holdfast volume mount' again, " +
		"or 'holdfast volume unmount' to remove the entry")
	// errMoved ends the attempts until the next boot. Otherwise, this host would take the volume whenever the
	// other one unmounts it for a moment.
	errMoved = errors.New("the volume is in use on another node, so it is not mounted here")
)

// obstacle returns why a volume must not be mounted now, or nil. DRBD refuses the promotion of a node that may have
// missed writes.
func obstacle(e Entry, d agent.Device) error {
	switch {
	case d.UUID != e.UUID:
		return errGone
	case !d.Current || d.Path == "" || (d.DRBD != nil && d.DRBDState == nil):
		return errNotReady
	case d.DRBD == nil:
		return nil
	}
	allowsTwo := slices.ContainsFunc(d.DRBD.Net, func(o link.DRBDOption) bool {
		return o.Name == "allow-two-primaries" && o.Value != "no"
	})
	var err error
	for _, l := range d.DRBDState.Links {
		if l.Role == drbd.RolePrimary {
			return errMoved
		}
		if allowsTwo && l.State != drbd.Connected {
			err = errNotReady
		}
	}
	if may := d.DRBDState.MayPromote; may != nil && !*may && d.DRBDState.Role != drbd.RolePrimary {
		return errNotReady
	}
	return err
}

func (sv *Supervisor) mountAfterBoot(ctx context.Context, e *Entry, d agent.Device) error {
	if err := obstacle(*e, d); err != nil {
		if errors.Is(err, errMoved) {
			e.Boot, e.Device = sv.Table.Boot, ""
			return errors.Join(err, sv.Table.put(*e))
		}
		return err
	}
	var err error
	e.Boot, e.Device = sv.Table.Boot, d.Path
	switch m, isTaken := sv.mounts.on(e.Dir); {
	case sv.mounts.shows(e.Device, e.Dir):
	case isTaken:
		err = fmt.Errorf("%s is mounted on the directory", m.Source)
	case resolve(e.Dir) != e.Dir:
		err = errors.New("the path has been replaced with a symbolic link")
	default:
		// Without the mount, a service that has started early would go on writing to the wrong file system.
		e.HidesFiles = checkEmpty(e.Dir) != nil
		err = sv.Table.mount(ctx, *e)
	}
	if err != nil {
		return err
	}
	sv.Log.Info("mounted a volume", "res", e.Resource, "path", e.Dir)
	sv.mounts, err = sv.Table.mounts(ctx)
	return errors.Join(err, sv.Table.put(*e))
}
