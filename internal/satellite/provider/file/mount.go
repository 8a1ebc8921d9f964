package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// mountInfo has a line for each mounted file system.
const mountInfo = "/proc/self/mountinfo"

// listMounts gives the mount points; nil where the system does not tell.
func listMounts(ctx context.Context, h hostio.Host) ([]string, error) {
	data, err := h.ReadFile(ctx, mountInfo)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list mount points: %w", err)
	}
	out := []string{}
	for line := range strings.Lines(string(data)) {
		// ID PARENT MAJOR:MINOR ROOT MOUNTPOINT …; blanks in paths are octal.
		if f := strings.Fields(line); len(f) > 4 {
			out = append(out, unescape.Replace(f[4]))
		}
	}
	return out, nil
}

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// mountOf is the mount point of a directory's file system; empty for that of the root
// directory, which is always there.
func mountOf(dir string, mounts []string) string {
	best := ""
	for _, m := range mounts {
		if m != "/" && (dir == m || strings.HasPrefix(dir, m+"/")) && len(m) > len(best) {
			best = m
		}
	}
	return best
}

// whileMounted returns the precondition for creating a file in the volume's pool: its file system
// may have been unmounted since the scan, and a file beneath the mount point would be hidden by the
// next mount. It returns nil for a pool on the root file system.
func (v volume) whileMounted() func(context.Context, hostio.Host) error {
	if v.pool.Props[provider.KeyIdentity] == "" {
		return nil
	}
	return func(ctx context.Context, h hostio.Host) error {
		mounts, err := listMounts(ctx, h)
		if err != nil || mounts == nil {
			return err
		}
		dir := path.Dir(v.img)
		if mount := mountOf(dir, mounts); v.pool.IdentityChanged(mount) {
			return faultNotMounted(v.pool, dir, mount)
		}
		return nil
	}
}
