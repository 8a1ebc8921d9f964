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

// mountInfoPath is the file that lists the mounted file systems, one per line.
const mountInfoPath = "/proc/self/mountinfo"

// listMounts returns the mount points, or nil if the system does not provide them.
func listMounts(ctx context.Context, h hostio.Host) ([]string, error) {
	data, err := h.ReadFile(ctx, mountInfoPath)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list mount points: %w", err)
	}
	out := []string{}
	for line := range strings.Lines(string(data)) {
		// The format is ID PARENT MAJOR:MINOR ROOT MOUNTPOINT ..., with whitespace in paths escaped in octal.
		if f := strings.Fields(line); len(f) > 4 {
			out = append(out, unescape.Replace(f[4]))
		}
	}
	return out, nil
}

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// mountOf returns the mount point of the file system that contains dir. It returns "" for the root file
// system, which is always mounted.
func mountOf(dir string, mounts []string) string {
	best := ""
	for _, m := range mounts {
		contains := dir == m || strings.HasPrefix(dir, m+"/")
		if m != "/" && contains && len(m) > len(best) {
			best = m
		}
	}
	return best
}

// requireMounted returns the precondition for creating a file in the volume's pool. The pool's file system
// may have been unmounted since the scan, and a file beneath the mount point would be hidden by the next
// mount. It returns nil for a pool on the root file system.
func (v volume) requireMounted() func(context.Context, hostio.Host) error {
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
			return notMountedError(v.pool, dir, mount)
		}
		return nil
	}
}
