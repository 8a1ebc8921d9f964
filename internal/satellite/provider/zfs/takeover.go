package zfs

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// takeOverSteps returns the step that sets the ownership property on a volume or snapshot that LINSTOR
// created, or no steps if takeOver is false. Setting a ZFS user property does not affect I/O on the volume.
func takeOverSteps(pool provider.Pool, want provider.Volume, takeOver bool) []provider.Step {
	if !takeOver {
		return nil
	}
	name := datasetName(pool, want)
	tag := newStep(provider.EffectModify, fmt.Sprintf("take over %s from LINSTOR", name), "zfs", "set",
		propUUID+"="+want.UUID, name)
	tag.RecordOnly = true
	return []provider.Step{tag}
}
