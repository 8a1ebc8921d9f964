package zfs

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// ListDisks implements provider.DiskLister.
func (*Provider) ListDisks(ctx context.Context, h hostio.Host, pool provider.Pool) ([]string, error) {
	if err := checkBacking(pool); err != nil {
		return nil, err
	}
	zpool, _, _ := strings.Cut(pool.Backing, "/")
	r, err := hostio.RunChecked(ctx, h, hostio.Command("zpool", "list", "-H", "-P", "-v", zpool))
	isOther := func(field string) bool { return !strings.HasPrefix(field, "/dev/") }
	return slices.DeleteFunc(strings.Fields(string(r.Stdout)), isOther), err
}
