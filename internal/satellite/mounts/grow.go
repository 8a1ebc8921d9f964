package mounts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	// offlineTimeout is generous, because killing an offline resize damages the file system.
	offlineTimeout = 24 * time.Hour
	// fsckCorrected is the exit code with which e2fsck reports that the file system is consistent now.
	fsckCorrected = 1
)

// grow makes a mounted file system fill its device.
func (t Table) grow(ctx context.Context, e Entry) error {
	kind, err := t.fileSystem(ctx, e)
	if err != nil {
		return err
	}
	c := hostio.Command("resize2fs", "--", e.Device)
	if kind == xfs {
		c = hostio.Command("xfs_growfs", "--", e.Dir)
	}
	c.Timeout = slowTimeout
	_, err = hostio.RunChecked(ctx, t.Host, c)
	return err
}

// growAfterMount grows a file system for the command. If the kernel refuses, as it does without CAP_SYS_RESOURCE, a
// mount that is new, and therefore unused, is interrupted to grow it offline. Trying online first spares all other
// hosts a full check. An error means that the volume is no longer mounted.
func (t Table) growAfterMount(ctx context.Context, e Entry, isNewMount bool, notes io.Writer) error {
	problem := t.grow(ctx, e)
	if problem != nil && isNewMount && t.canGrowOffline(ctx, e) && t.unmount(ctx, e) == nil {
		fmt.Fprintln(notes, "Checking and growing the file system before it is mounted. This cannot be interrupted.")
		ctx = context.WithoutCancel(ctx)
		problem = t.growOffline(ctx, e)
		if err := t.mount(ctx, e); err != nil {
			return errors.Join(problem, err)
		}
	}
	if problem != nil {
		fmt.Fprintf(notes, "Warning: The file system cannot grow with the volume: %v\n", problem)
	}
	return nil
}

// canGrowOffline excludes XFS, which grows only while it is mounted, and storage that another host may be using.
func (t Table) canGrowOffline(ctx context.Context, e Entry) bool {
	kind, err := t.fileSystem(ctx, e)
	return err == nil && kind != xfs && e.AtBoot
}

// growOffline grows an ext file system that is not mounted. resize2fs requires a full check first.
func (t Table) growOffline(ctx context.Context, e Entry) error {
	if err := checkUnused(e.Device); err != nil {
		return err
	}
	check := hostio.Command("e2fsck", "-f", "-p", "--", e.Device)
	resize := hostio.Command("resize2fs", "--", e.Device)
	check.Timeout, resize.Timeout = offlineTimeout, offlineTimeout
	if result, err := hostio.RunChecked(ctx, t.Host, check); err != nil && result.ExitCode != fsckCorrected {
		return fmt.Errorf("%w; unmount the volume and run 'e2fsck -f %s'", err, e.Device)
	}
	_, err := hostio.RunChecked(ctx, t.Host, resize)
	return err
}

// checkUnused returns an error if a device is mounted in any namespace, or if a process has it open.
func checkUnused(device string) error {
	f, err := os.OpenFile(device, os.O_RDONLY|os.O_EXCL, 0)
	if err != nil {
		return err
	}
	defer f.Close() // read-only
	if process := findOpener(device); process != "" {
		return fmt.Errorf("%s is in use by %s; stop it first", device, process)
	}
	return nil
}

// filledSizes returns the argument of Volumes.SetFilledSizes. A read-only file system is not expected to grow.
func (sv *Supervisor) filledSizes(entries []Entry) map[string]map[int]int64 {
	out := map[string]map[int]int64{}
	for _, e := range entries {
		s, name := sv.states[e.key()], strings.ToLower(e.Resource)
		if m, _ := sv.mounts.on(e.Dir); !s.mounted || m.ReadOnly {
			continue
		}
		if out[name] == nil {
			out[name] = map[int]int64{}
		}
		out[name][e.Number] = s.grownKiB
	}
	return out
}
