package lvm

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// A snapshot of a thick volume stores the previous content of the blocks that are overwritten while it exists.
// It has room for a fifth of the volume, but at least minThickSnapshotKiB. If that overflows, reading the
// snapshot fails, and the volume is not affected.
const (
	thickSnapshotDivisor = 5
	minThickSnapshotKiB  = 1 << 20
)

// planThickSnapshot takes a snapshot of a thick volume. It slows down writes to the volume, so the controller
// uses it only for the duration of a copy.
func planThickSnapshot(
	pool provider.Pool, b backing, state provider.PoolState, source *provider.ObservedDevice, snap provider.Volume,
) ([]provider.Step, error) {
	sizeKiB := min(source.SizeKiB, max(source.SizeKiB/thickSnapshotDivisor, minThickSnapshotKiB))
	sizeKiB = roundUp(sizeKiB, state.Space.GranularityKiB)
	if err := checkSpace(pool, b, state, snap, sizeKiB); err != nil {
		return nil, err
	}
	name := b.qualifiedName(source.Name)
	return []provider.Step{newStep(provider.EffectCreate, fmt.Sprintf("take snapshot %s of volume %s", snap.Name, name),
		command("lvcreate", "--yes", "--snapshot", "--size", fmt.Sprintf("%dk", sizeKiB), "--addtag",
			uuidTagPrefix+snap.UUID, "--name", snap.Name, name))}, nil
}
