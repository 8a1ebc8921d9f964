package mount

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// needsReplay reports whether an unmounted file system has committed changes that are only in its
// journal, as in a snapshot of a mounted volume.
func needsReplay(ctx context.Context, fs, device string) (bool, error) {
	if fs == "xfs" {
		return xfsLogDirty(ctx, device)
	}
	sb, _, err := readSuperblock(device)
	return extNeedsRecovery(sb), err
}

func xfsLogDirty(ctx context.Context, device string) (bool, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := exec.CommandContext(ctx, "xfs_logprint", "-t", device)
	var stderr strings.Builder
	c.Stderr = &stderr
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		return false, fmt.Errorf("cannot read the XFS log on %s: %w", device, err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if _, state, ok := strings.Cut(lines.Text(), "state: "); ok {
			cancel()
			_ = c.Wait() // the rest of the output would be the entire log
			return !strings.Contains(state, "<CLEAN>"), nil
		}
	}
	err = errors.Join(c.Wait(), errors.New(strings.TrimSpace(stderr.String())))
	return false, fmt.Errorf("xfs_logprint shows no XFS log on %s: %w", device, err)
}
