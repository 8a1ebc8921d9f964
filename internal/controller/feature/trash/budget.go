package trash

import (
	"math"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// budget is what the trash may hold in a pool.
type budget struct{ kib, volumes int64 }

func budgetOf(w *model.World, p *model.Pool) budget {
	levels := w.PoolScope(p).PoolOptions()
	b := budget{math.MaxInt64, int64(prop.Int(prop.KeyTrashMaxVolumes, prop.DefaultTrashMaxVolumes, levels...))}
	if st, ok := w.PoolStatus.Get(p.Node, p.Name); ok && st.TotalKiB > 0 {
		b.kib = st.TotalKiB * int64(prop.Int(prop.KeyTrashMaxPercent, prop.DefaultTrashMaxPercent, levels...)) / 100
	}
	return b
}

// isOversized reports whether a replica alone exceeds the space that the trash has in one of its pools.
func isOversized(w *model.World, r *model.Resource) bool {
	for pool, kib := range usedKiB(w, r) {
		// ZFS reports the reservation, which the trash releases.
		if p, ok := w.Pools.Get(r.Node, pool); ok && p.Kind != v1.ProviderKindZfs && kib > budgetOf(w, p).kib {
			return true
		}
	}
	return false
}

// hasHeadroom reports whether the pools of a replica, as last reported, are empty enough to keep it in the trash.
func hasHeadroom(w *model.World, r *model.Resource) bool {
	for pool := range usedKiB(w, r) {
		p, exists := w.Pools.Get(r.Node, pool)
		st, _ := w.PoolStatus.Get(r.Node, pool)
		if !exists || st == nil || !st.Known || !capability.Of(p.Kind).Has(capability.Thin) {
			continue
		}
		headroom := capability.TrashHeadroomKiB(st.TotalKiB, unallocatedKiB(w, p, r))
		if st.FreeKiB < headroom || st.MetaPercent > capability.TrashLimitPercent {
			return false
		}
	}
	return true
}

// unallocatedKiB returns what the replicas in a pool, except one, can still allocate.
func unallocatedKiB(w *model.World, p *model.Pool, except *model.Resource) (kib int64) {
	for r := range w.ResourcesOn(p.Node) {
		st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
		for _, v := range r.Volumes {
			if vs, _ := st.Volume(v.Number); r.UUID != except.UUID && model.Key(v.Pool) == model.Key(p.Name) {
				kib += max(vs.UsableKiB-vs.AllocatedKiB, 0)
			}
		}
	}
	return kib
}

// enforceBudget purges disks in a pool until its trash is within the budget.
func enforceBudget(tx *model.Tx, p *model.Pool) {
	b := budgetOf(tx.World, p)
	disks := slices.DeleteFunc(desired.Trash(tx.World, p.Location()), func(d link.TrashDisk) bool {
		return d.Purge || d.Pending
	})
	for {
		i := overBudget(disks, b.kib, func(d link.TrashDisk) int64 { return d.UsedKiB })
		if i < 0 {
			i = overBudget(disks, b.volumes, func(d link.TrashDisk) int64 { return int64(len(d.Devices)) })
		}
		if i < 0 {
			return
		}
		e, _ := tx.Trash.Get(disks[i].Entry)
		Purge(tx, onNode(e, p.Node), "the trash of "+p.Location().String()+" exceeded its budget")
		disks = slices.Delete(disks, i, i+1)
	}
}

// overBudget returns the index of the next disk to purge, or -1 if the disks, which are sorted by age, are within a
// limit. The resource group that holds most pays, so that no tenant can flush the entries of others by deleting.
// Within it the oldest disk goes, even a last copy: old leftovers would otherwise displace every new entry.
func overBudget(disks []link.TrashDisk, limit int64, cost func(link.TrashDisk) int64) int {
	var total int64
	var largest string
	byGroup := map[string]int64{}
	for i, d := range disks {
		if cost(d) > limit {
			return i
		}
		total += cost(d)
		byGroup[d.Group] += cost(d)
		if byGroup[d.Group] > byGroup[largest] {
			largest = d.Group
		}
	}
	if total <= limit {
		return -1
	}
	return slices.IndexFunc(disks, func(d link.TrashDisk) bool { return d.Group == largest && cost(d) > 0 })
}
