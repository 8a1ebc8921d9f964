package zfs

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// takeOver puts the property onto a volume or snapshot that LINSTOR has made, where that is
// to be done. A user property changes nothing for those who use the volume.
func takeOver(pool provider.Pool, want provider.Volume, takes bool) []provider.Step {
	if !takes {
		return nil
	}
	name := dataset(pool, want)
	mark := step(provider.EffectModify, fmt.Sprintf("take %s over from LINSTOR", name), "zfs", "set", propUUID+"="+want.UUID, name)
	mark.Bookkeeping = true
	return []provider.Step{mark}
}
