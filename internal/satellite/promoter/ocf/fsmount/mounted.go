// Package fsmount mounts the file systems of a service whose data is on DRBD. It does the work of the
// resource agent Filesystem where nothing special is asked for, without its many look-ups: clients
// wait meanwhile. What it cannot unmount is left to the agent, which ends those who use it.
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

// replicated is a device that nothing but a promoted resource can open.
var replicated = regexp.MustCompile(`^/dev/drbd[0-9]+$`)

// Does tells whether the package does the work of an agent on this host.
func Does(ctx context.Context, h hostio.Host, a *reactor.Agent) (bool, error) {
	if a == nil || a.Vendor != "heartbeat" || a.Type != "Filesystem" || a.Param("run_fsck") != "no" || !replicated.MatchString(a.Param("device")) {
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
	if on, err := Runs(ctx, h, a, resource); on || err != nil {
		return err
	}
	dir := a.Param("directory")
	if _, err := hostio.Must(ctx, h, hostio.Command("mkdir", "-p", dir)); err != nil {
		return err
	}
	_, err := hostio.Must(ctx, h, hostio.Command("mount", "-t", a.Param("fstype"), a.Param("device"), dir))
	return err
}

// Stop unmounts it; an error means that something uses it.
func Stop(ctx context.Context, h hostio.Host, a *reactor.Agent, resource string) error {
	if on, err := Runs(ctx, h, a, resource); !on || err != nil {
		return err
	}
	_, err := hostio.Must(ctx, h, hostio.Command("umount", a.Param("directory")))
	return err
}

// Runs tells whether the file system is mounted. Something else at its place is an error.
func Runs(ctx context.Context, h hostio.Host, a *reactor.Agent, _ string) (bool, error) {
	table, err := h.ReadFile(ctx, "/proc/mounts")
	if err != nil {
		return false, fmt.Errorf("look for mounted file systems: %w", err)
	}
	at := ""
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > 1 && f[1] == a.Param("directory") {
			at = f[0] // what was mounted last hides the others
		}
	}
	if at != "" && at != a.Param("device") {
		return false, fmt.Errorf("%s is mounted at %s, where %s belongs; unmount it", at, a.Param("directory"), a.Param("device"))
	}
	return at != "", nil
}
