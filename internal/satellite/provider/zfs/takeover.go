package zfs

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// takeOverSteps sets the ownership property on a volume or snapshot that LINSTOR created, if takeOverSteps is set.
// A user property does not affect the users of the volume.
func takeOverSteps(pool provider.Pool, want provider.Volume, takeOver bool) []provider.Step {
	if !takeOver {
		return nil
	}
	name := dataset(pool, want)
	tag := step(provider.EffectModify, fmt.Sprintf("take over %s from LINSTOR", name), "zfs", "set",
		propUUID+"="+want.UUID, name)
	tag.Bookkeeping = true
	return []provider.Step{tag}
}
