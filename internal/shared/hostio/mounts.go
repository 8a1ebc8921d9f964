package hostio

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Mount is a mounted file system.
type Mount struct {
	// Source is usually the path of a block device.
	Source, Dir string
	ReadOnly    bool
}

// Mounts returns the mounted file systems. If the system does not list them, the error matches fs.ErrNotExist.
func Mounts(ctx context.Context, h Host) (out []Mount, err error) {
	data, err := h.ReadFile(ctx, "/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("cannot list mount points: %w", err)
	}
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(string(data)) {
		// The format is ID PARENT MAJOR:MINOR ROOT MOUNTPOINT OPTIONS ... - TYPE SOURCE ...; see proc(5).
		f := strings.Fields(line)
		if len(f) < 5 {
			continue
		}
		m := Mount{Dir: unescape.Replace(f[4])}
		if i := slices.Index(f, "-"); i > 5 && i+2 < len(f) {
			m.Source, m.ReadOnly = unescape.Replace(f[i+2]), strings.HasPrefix(f[5], "ro")
		}
		out = append(out, m)
	}
	return out, nil
}
