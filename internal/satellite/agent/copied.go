package agent

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// copied is a device of which a copy was made while it could be written to. The copy holds what
// the device has now as long as the kernel counts no further write.
type copied struct {
	device, writes string
}

// apart separates the steps of snapshots that are whole copies: they take too long for writes to
// wait, and come first.
func apart(steps []plannedStep) (ahead, rest []plannedStep) {
	long := map[string]bool{}
	for _, st := range steps {
		long[st.snapshot] = long[st.snapshot] || st.CopySource != ""
	}
	for _, st := range steps {
		if long[st.snapshot] {
			ahead = append(ahead, st)
		} else {
			rest = append(rest, st)
		}
	}
	return ahead, rest
}

// copyAhead makes the whole copies, and notes how often their devices had been written to before.
func (a *Agent) copyAhead(ctx context.Context, g *snapshotGroup, resource string, steps []plannedStep) error {
	for _, st := range steps {
		if st.CopySource != "" {
			n, err := a.writes(ctx, st.CopySource)
			if err != nil {
				return err
			}
			g.copied = append(g.copied, copied{st.CopySource, n})
		}
		if err := provider.Execute(ctx, a.cfg.Host, st.Step); err != nil {
			return stepFault(resource, st, err)
		}
	}
	return nil
}

// untouched refuses copies of devices that were written to since the copying began.
func (a *Agent) untouched(ctx context.Context, g *snapshotGroup) error {
	for _, c := range g.copied {
		now, err := a.writes(ctx, c.device)
		if err != nil {
			return err
		}
		if now != c.writes {
			return apierror.New(v1.FailInUse, "The snapshot was not made.").
				Because("%s was written to while its data was copied, and the copy would mix old and new", c.device).
				Fix("Stop what uses the volume and repeat the command; or keep such volumes where snapshots share blocks: on btrfs, on xfs made with reflink=1, or in a pool of another kind.")
		}
	}
	return nil
}

// writes is the kernel's count of writes and discards of a block device.
func (a *Agent) writes(ctx context.Context, device string) (string, error) {
	data, err := a.cfg.Host.ReadFile(ctx, "/sys/class/block/"+path.Base(device)+"/stat")
	if err != nil {
		return "", fmt.Errorf("read how often %s was written to: %w", device, err)
	}
	// The first fields are reads, writes and what is under way; discards begin at the twelfth.
	f := strings.Fields(string(data))
	if len(f) < 7 {
		return "", fmt.Errorf("the kernel does not count the writes to %s", device)
	}
	n := f[4] + " " + f[6]
	if len(f) > 11 {
		n += " " + f[11]
	}
	return n, nil
}
