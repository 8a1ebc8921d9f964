package zfs

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.Renamer = (*Provider)(nil)

// PlanRename implements provider.Renamer.
func (*Provider) PlanRename(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	if err := cmp.Or(checkBacking(pool), validateVolume(pool, want)); err != nil {
		return nil, err
	}
	from, to := pool.Backing+"/"+have.Name, datasetName(pool, want)
	return []provider.Step{
		udevSettleStep(provider.EffectDetach, "wait for udev to release "+from),
		newStep(provider.EffectModify, "rename volume "+from+" to "+want.Name, "zfs", "rename", from, to),
		udevSettleStep(provider.EffectModify, "wait for the device of "+to, "--exit-if-exists=/dev/zvol/"+to),
	}, nil
}
