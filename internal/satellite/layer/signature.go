package layer

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// ProbeSignature returns the signature that blkid finds on a device. If blkid cannot read the device,
// ProbeSignature returns an error, although the exit code is the same as for an empty device.
func ProbeSignature(ctx context.Context, h hostio.Host, path string) (string, error) {
	c := hostio.Command("blkid", "-p", "-o", "export", path)
	r, err := h.Run(ctx, c)
	if err != nil {
		return "", fmt.Errorf("cannot probe %s for a file system: %w", path, err)
	}
	const exitNoSignature, exitAmbiguous = 2, 8
	switch {
	case r.ExitCode == exitNoSignature && len(r.Stdout) == 0 && len(r.Stderr) == 0:
		return "", nil
	case r.ExitCode == exitAmbiguous:
		return "several signatures", nil
	case r.ExitCode != 0:
		return "", fmt.Errorf("cannot probe %s for a file system: %w", path, &hostio.ExitError{Cmd: c, Result: r})
	}
	for l := range strings.Lines(string(r.Stdout)) {
		for _, key := range []string{"TYPE=", "PTTYPE="} {
			if t, ok := strings.CutPrefix(strings.TrimSpace(l), key); ok {
				return t, nil
			}
		}
	}
	return "a signature without a name", nil
}
