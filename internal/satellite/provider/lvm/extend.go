package lvm

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	// extendAtPercent is the usage at which the data or the metadata of a thin pool is extended.
	extendAtPercent = 80
	minExtensionKiB = 64 << 10
	// maxMetadataExtensionKiB keeps a step well below LVM's limit of 16 GiB of metadata.
	maxMetadataExtensionKiB = 1 << 20
)

var _ provider.Sweeper = (*Provider)(nil)

// PlanSweep extends the thin pools that are filling up, as far as their volume groups have room. It changes one pool
// per group, because the pools compete for the same space.
func (*Provider) PlanSweep(pools []provider.Pool, obs provider.Observation) (out [][]provider.Step) {
	extended := map[string]bool{}
	for _, p := range pools {
		b, err := parseBacking(p)
		if err != nil || extended[b.vg] || prop.IsFalse(p.Props[prop.KeyThinAutoExtend]) {
			continue
		}
		if args := extension(obs.Pools[p.Name]); args != nil {
			name := b.qualifiedName(b.thinPool)
			out = append(out, []provider.Step{newStep(provider.EffectModify,
				"extend thin pool "+name+", which is filling up", command("lvextend", append(args, name)...))})
			extended[b.vg] = true
		}
	}
	return out
}

// extension returns the arguments of lvextend, or nil. Metadata comes first, because its exhaustion requires a repair.
func extension(s provider.PoolState) []string {
	unit := s.Space.GranularityKiB
	if s.ExtendableKiB <= 0 || unit <= 0 {
		return nil
	}
	// LVM grows the group's spare metadata volume by the same amount.
	metadata := min(max(s.Space.TotalKiB/1000, minExtensionKiB), maxMetadataExtensionKiB, s.ExtendableKiB/2)
	if metadata -= metadata % unit; s.Space.MetaPercent >= extendAtPercent && metadata > 0 {
		return []string{"--poolmetadatasize", fmt.Sprintf("+%dk", metadata)}
	}
	// lvextend may grow the metadata along with the data, so the space for that remains free.
	data := min(max(s.Space.TotalKiB/5, minExtensionKiB), s.ExtendableKiB-2*metadata)
	if data -= data % unit; s.Space.DataPercent >= extendAtPercent && data > 0 {
		return []string{"--size", fmt.Sprintf("%dk", s.Space.TotalKiB+data)}
	}
	return nil
}
