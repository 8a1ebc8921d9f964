package lvm

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

var _ provider.Renamer = (*Provider)(nil)

// PlanRename deactivates the volume first, which fails if it has been opened since the scan.
func (*Provider) PlanRename(
	pool provider.Pool, want provider.Volume, have *provider.ObservedDevice,
) ([]provider.Step, error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	want.SizeKiB = 1 // the size of a part is unknown during a deletion, and a rename needs none
	if err := cmp.Or(validateVolume(pool, b, want), checkNotSuspended(b, have)); err != nil {
		return nil, err
	}
	from, to := b.qualifiedName(have.Name), b.qualifiedName(want.Name)
	return []provider.Step{
		newStep(provider.EffectDetach, "deactivate volume "+from,
			command("lvchange", "-qq", "--activate", "n", "--select", selectByUUID(want.UUID), from)),
		newStep(provider.EffectModify, "rename volume "+from, command("lvrename", from, to)),
	}, nil
}

// SharesSpace implements provider.Renamer.
func (*Provider) SharesSpace(pool, other provider.Pool, _ provider.Observation) bool {
	return pool.Backing == other.Backing
}
