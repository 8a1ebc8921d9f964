package lvm

import (
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.HealthPoller = (*Provider)(nil)

// PollHealth lists the thin pools that are not in their normal mode. It queries the device mapper, which
// takes no LVM lock and reads no disk.
func (*Provider) PollHealth(ctx context.Context, h hostio.Host, pools []provider.Pool) (string, error) {
	if !slices.ContainsFunc(pools, func(p provider.Pool) bool { return p.Kind == v1.ProviderKindLvmThin }) {
		return "", nil
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command("dmsetup", "status", "--noflush", "--target", "thin-pool"))
	if err != nil {
		return "", fmt.Errorf("cannot poll thin pools: %w", err)
	}
	var out []string
	for line := range strings.Lines(string(r.Stdout)) {
		fields := strings.Fields(line)
		for _, mode := range []string{"out_of_data_space", "ro", "needs_check", "Fail"} {
			if slices.Contains(fields, mode) {
				out = append(out, fields[0]+mode)
			}
		}
	}
	slices.Sort(out)
	return strings.Join(out, " "), nil
}
