package file

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// listMounts returns the mount points, or nil if the system does not provide them.
func listMounts(ctx context.Context, h hostio.Host) ([]string, error) {
	mounts, err := hostio.Mounts(ctx, h)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return dirsOf(mounts), err
}

func dirsOf(mounts []hostio.Mount) []string {
	out := make([]string, 0, len(mounts))
	for _, m := range mounts {
		out = append(out, m.Dir)
	}
	return out
}

// ListDisks implements provider.DiskLister.
func (Provider) ListDisks(ctx context.Context, h hostio.Host, pool provider.Pool) (out []string, err error) {
	mounts, err := hostio.Mounts(ctx, h)
	dir := cmp.Or(mountOf(pool.Backing, dirsOf(mounts)), "/")
	for _, m := range mounts {
		if m.Dir == dir && strings.HasPrefix(m.Source, "/dev/") {
			out = []string{m.Source} // a later mount hides an earlier mount
		}
	}
	return out, err
}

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
