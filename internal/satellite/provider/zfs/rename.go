package zfs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Renamer = (*Provider)(nil)

// PlanRename also releases the reservation of a thick volume that enters the trash, and renews it when the volume
// leaves. Both happen under the name in the trash, so that no crash leaves a live volume without its reservation.
func (*Provider) PlanRename(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	want.SizeKiB = 1 // the size of a part is unknown during a deletion, and a rename needs none
	if err := cmp.Or(checkBacking(pool), validateVolume(pool, want)); err != nil {
		return nil, err
	}
	from, to := pool.Backing+"/"+have.Name, datasetName(pool, want)
	steps := []provider.Step{
		udevSettleStep(provider.EffectDetach, "wait for udev to release "+from),
		newStep(provider.EffectModify, "rename volume "+from, "zfs", "rename", from, to),
		udevSettleStep(provider.EffectModify, "wait for the renamed device", "--exit-if-exists=/dev/zvol/"+to),
	}
	if pool.Kind == v1.ProviderKindZfsThin {
		return steps, nil
	}
	if resource, _, _ := strings.Cut(want.Name, "_"); link.IsTrashName(resource) {
		return append(steps, newStep(provider.EffectModify, "release the space reservation of "+from,
			"zfs", "set", "refreservation=none", to)), nil
	}
	return slices.Insert(steps, 0, newStep(provider.EffectModify, "reserve the space of "+to,
		"zfs", "set", "refreservation=auto", from)), nil
}

// SharesSpace reports whether two pools are in the same zpool, unless a quota leaves pool clearly less space.
func (*Provider) SharesSpace(pool, other provider.Pool, obs provider.Observation) bool {
	isLimited := obs.Pools[pool.Name].Space.FreeKiB < obs.Pools[other.Name].Space.FreeKiB*9/10
	return zpoolOf(pool) == zpoolOf(other) && !isLimited
}

// PollUsage implements provider.Renamer.
func (*Provider) PollUsage(ctx context.Context, h hostio.Host, pools []provider.Pool) (string, error) {
	argv := []string{"zfs", "list", "-H", "-p", "-r", "-d", "0", "-t", "filesystem", "-o", listFields}
	for _, p := range pools {
		argv = append(argv, p.Backing)
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command(argv...))
	if err != nil {
		return "", fmt.Errorf("cannot poll ZFS datasets: %w", err)
	}
	rows, _, err := parseList(r.Stdout)
	var percents []int64
	for _, row := range rows {
		percents = append(percents, 100*row.available/max(row.used+row.available, 1))
	}
	return fmt.Sprint(percents), err
}

var _ provider.LazyFreer = (*Provider)(nil)

// PlanAwaitFree implements provider.LazyFreer.
func (*Provider) PlanAwaitFree(pool provider.Pool) provider.Step {
	s := newStep(provider.EffectModify, "wait for ZFS to free the space", "zpool", "wait", "-t", "free", zpoolOf(pool))
	s.OKExitCodes = []int{2} // ZFS before 2.0 does not have the command
	return s
}
