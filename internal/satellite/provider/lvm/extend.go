package lvm

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	// extendAtPercent is the usage at which the data or the metadata of a thin pool is extended.
	extendAtPercent = capability.ThinLimitPercent
	minExtensionKiB = 64 << 10
	// maxMetadataExtensionKiB keeps a step well below LVM's limit of 16 GiB of metadata.
	maxMetadataExtensionKiB = 1 << 20
)

var _ provider.Sweeper = (*Provider)(nil)

// PlanSweep extends the thin pools that are filling up, as far as their volume groups have room. It changes one pool
// per group, because the pools compete for the same space. It also completes the deletions on VDO.
func (*Provider) PlanSweep(pools []provider.Pool, obs provider.Observation) (out [][]provider.Step) {
	extended := map[string]bool{}
	for _, p := range pools {
		b, err := parseBacking(p)
		out = append(out, planDiscards(b, obs.Pools[p.Name])...)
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

var _ provider.Extender = (*Provider)(nil)

// ExtensionShortages names the thick pools in the volume group of a thin pool that has no room for its extension.
func (*Provider) ExtensionShortages(pools []provider.Pool, obs provider.Observation) (out []provider.ShortageError) {
	for _, p := range pools {
		s := obs.Pools[p.Name]
		b, err := parseBacking(p)
		isDue := max(s.Space.DataPercent, s.Space.MetaPercent) >= extendAtPercent && s.DeleteErr() == nil
		if err != nil || !isDue || prop.IsFalse(p.Props[prop.KeyThinAutoExtend]) {
			continue
		}
		i := slices.IndexFunc(pools, func(o provider.Pool) bool { return o.Backing == b.vg })
		if i >= 0 && extension(s) == nil {
			out = append(out, provider.ShortageError{Pool: pools[i].Name})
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
