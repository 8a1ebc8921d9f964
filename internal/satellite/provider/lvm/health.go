package lvm

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.HealthPoller = (*Provider)(nil)

// PollHealth lists the thin pools that are filling up or not in their normal mode. It queries the device mapper,
// which takes no LVM lock and reads no disk.
func (*Provider) PollHealth(ctx context.Context, h hostio.Host, pools []provider.Pool) (string, error) {
	if !slices.ContainsFunc(pools, func(p provider.Pool) bool { return p.Kind == v1.ProviderKindLvmThin }) {
		return "", nil
	}
	status, err := thinPoolStatus(ctx, h)
	if err != nil {
		return "", err
	}
	var out []string
	for line := range strings.Lines(status) {
		fields := strings.Fields(line)
		if percent := fillPercent(fields); percent >= extendAtPercent {
			out = append(out, fields[0]+strconv.Itoa(percent-percent%fillStepPercent))
		}
		for _, mode := range []string{"out_of_data_space", "ro", "needs_check", "Fail"} {
			if slices.Contains(fields, mode) {
				out = append(out, fields[0]+mode)
			}
		}
	}
	slices.Sort(out)
	return strings.Join(out, " "), nil
}

// PollUsage implements provider.Renamer.
func (*Provider) PollUsage(ctx context.Context, h hostio.Host, _ []provider.Pool) (string, error) {
	status, err := thinPoolStatus(ctx, h)
	var percents []int
	for line := range strings.Lines(status) {
		percents = append(percents, fillPercent(strings.Fields(line)))
	}
	return fmt.Sprint(percents), err
}

func thinPoolStatus(ctx context.Context, h hostio.Host) (string, error) {
	r, err := hostio.RunChecked(ctx, h, hostio.Command("dmsetup", "status", "--noflush", "--target", "thin-pool"))
	if err != nil {
		return "", fmt.Errorf("cannot poll thin pools: %w", err)
	}
	below, err := vdoStatus(ctx, h)
	return string(r.Stdout) + below, err
}

// fillStepPercent is the change in the usage of a nearly full pool that is worth a scan.
const fillStepPercent = 5

// fillPercent returns the highest usage among the fields of the form USED/TOTAL: the metadata and the data.
func fillPercent(fields []string) (percent int) {
	for _, f := range fields {
		var used, total int
		if _, err := fmt.Sscanf(f, "%d/%d", &used, &total); err == nil && total > 0 {
			percent = max(percent, 100*used/total)
		}
	}
	return percent
}

// ListDisks implements provider.DiskLister.
func (*Provider) ListDisks(ctx context.Context, h hostio.Host, pool provider.Pool) ([]string, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	f, err := readState(ctx, h, []string{b.vg})
	return f.vgs[b.vg].pvs, err
}

// faultOf returns why a volume or a thin pool has lost data, or "". A redundant volume is also listed as partial
// while it works.
func faultOf(g volumeGroup, l lvRow) string {
	isRAID := strings.HasPrefix(l.SegType, "raid") && !strings.HasPrefix(l.SegType, "raid0")
	isRedundant := isRAID || l.SegType == "mirror"
	if isOnLayout := isRAID || l.isThinPool() || l.Pool != ""; isOnLayout && g.raid.isSet() {
		isRedundant = int(g.MissingPV) <= g.raid.tolerance()
	}
	switch {
	case l.Health == "failed":
		return "logical volume " + l.Name + " has failed"
	case l.Health == "partial" && !isRedundant:
		return "a physical volume of " + l.Name + " is missing"
	}
	return ""
}
