// Package fsmount mounts the DRBD-backed file systems of a service. It replaces the Filesystem resource agent
// for simple configurations, because the agent's many checks delay clients. If an unmount fails, the agent is
// used instead, because it kills the processes that use the mount.
package fsmount

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// drbdDevice matches a DRBD device, which can be opened only while its resource is Primary.
var drbdDevice = regexp.MustCompile(`^/dev/drbd[0-9]+$`)

// Handles reports whether this package replaces the agent on this host.
func Handles(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != "Filesystem" {
		return false, nil
	}
	if a.Param("run_fsck") != "no" || !drbdDevice.MatchString(a.Param("device")) {
		return false, nil
	}
	for _, p := range a.Params {
		if !slices.Contains([]string{"device", "directory", "fstype", "run_fsck"}, p.Name) {
			return false, nil
		}
	}
	found, err := h.Glob(ctx, "/proc/mounts")
	return len(found) > 0, err
}

// Start mounts the file system.
func Start(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	if mounted, err := IsRunning(ctx, h, a, resource); mounted || err != nil {
		return err
	}
	dir := a.Param("directory")
	if _, err := hostio.RunChecked(ctx, h, hostio.Command("mkdir", "-p", dir)); err != nil {
		return err
	}
	_, err := hostio.RunChecked(ctx, h, hostio.Command("mount", "-t", a.Param("fstype"), a.Param("device"), dir))
	return err
}

// Stop unmounts the file system. An error means that it is in use.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	if mounted, err := IsRunning(ctx, h, a, resource); !mounted || err != nil {
		return err
	}
	_, err := hostio.RunChecked(ctx, h, hostio.Command("umount", a.Param("directory")))
	return err
}

// IsRunning reports whether the file system is mounted. It is an error if another device is mounted on the
// directory.
func IsRunning(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	table, err := h.ReadFile(ctx, "/proc/mounts")
	if err != nil {
		return false, fmt.Errorf("cannot list the mounted file systems: %w", err)
	}
	device := ""
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > 1 && f[1] == a.Param("directory") {
			device = f[0] // the last mount hides earlier mounts
		}
	}
	if device != "" && device != a.Param("device") {
		return false, fmt.Errorf("%s is mounted at %s instead of %s; unmount it",
			device, a.Param("directory"), a.Param("device"))
	}
	return device != "", nil
}
