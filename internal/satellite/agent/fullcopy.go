package agent

import (
	"context"
	"fmt"
	"path"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// copySource is a device that was copied while it was writable. The copy matches the device as long as the
// kernel's write counters are unchanged.
type copySource struct {
	device, writes string
}

// splitFullCopies separates the steps of full-copy snapshots from the other steps. I/O cannot stay suspended
// for as long as a full copy takes, so full copies run in the prepare phase, before I/O is suspended.
func splitFullCopies(steps []plannedStep) (fullCopies, rest []plannedStep) {
	isFullCopy := map[string]bool{}
	for _, st := range steps {
		isFullCopy[st.snapshot] = isFullCopy[st.snapshot] || st.CopySource != ""
	}
	for _, st := range steps {
		if isFullCopy[st.snapshot] {
			fullCopies = append(fullCopies, st)
		} else {
			rest = append(rest, st)
		}
	}
	return fullCopies, rest
}

// runFullCopies runs the full copies and records the write counters that their sources had beforehand.
func (sn *snapshotter) runFullCopies(
	ctx context.Context, g *snapshotGroup, resource string, steps []plannedStep,
) error {
	if err := sn.syncFileSystems(ctx, resource); err != nil {
		return err
	}
	for _, st := range steps {
		if st.CopySource != "" {
			n, err := sn.writeCounters(ctx, st.CopySource)
			if err != nil {
				return err
			}
			g.copySources = append(g.copySources, copySource{st.CopySource, n})
		}
		if err := provider.Execute(ctx, sn.agent.cfg.Host, st.Step); err != nil {
			return stepError(resource, st, err)
		}
	}
	return nil
}

// syncFileSystems writes the cached data of a resource's mounted file systems, which a copy would otherwise miss.
func (sn *snapshotter) syncFileSystems(ctx context.Context, resource string) error {
	if sn.agent.cfg.Freezer == nil {
		return nil
	}
	for _, v := range sn.agent.outbox.volumesOf(resource) {
		if v.DevicePath == "" {
			continue
		}
		if err := sn.agent.cfg.Freezer.Sync(ctx, v.DevicePath); err != nil {
			return apierror.New(v1.FailInUse, "The snapshot was not taken.").
				Because("the cached data of %s cannot be written: %v", v.DevicePath, err).
				Fix("Unmount the volume and run the command again.")
		}
	}
	return nil
}

// checkSourcesUnchanged returns an error if a source device was written to after its copy started.
func (sn *snapshotter) checkSourcesUnchanged(ctx context.Context, g *snapshotGroup) error {
	for _, c := range g.copySources {
		now, err := sn.writeCounters(ctx, c.device)
		if err != nil {
			return err
		}
		if now != c.writes {
			return apierror.New(v1.FailInUse, "The snapshot was not taken.").
				Because("%s was written to while it was being copied, so the copy would mix old and new data",
					c.device).
				Fix("Stop the application that uses the volume and run the command again. Alternatively, " +
					"use storage whose snapshots share blocks: btrfs, XFS with reflink=1, or another kind of pool.")
		}
	}
	return nil
}

// writeCounters returns the kernel's write and discard counters for a block device.
func (sn *snapshotter) writeCounters(ctx context.Context, device string) (string, error) {
	data, err := sn.agent.cfg.Host.ReadFile(ctx, "/sys/class/block/"+path.Base(device)+"/stat")
	if err != nil {
		return "", fmt.Errorf("cannot read the write counters of %s: %w", device, err)
	}
	// Counting from 0, fields 4 and 6 count write requests and written sectors. Field 11 counts discards.
	f := strings.Fields(string(data))
	if len(f) < 7 {
		return "", fmt.Errorf("the kernel has no write counters for %s", device)
	}
	n := f[4] + " " + f[6]
	if len(f) > 11 {
		n += " " + f[11]
	}
	return n, nil
}
