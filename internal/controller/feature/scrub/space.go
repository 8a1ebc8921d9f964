package scrub

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// reservePercent is the part of a pool that a scrub leaves to the volumes.
const reservePercent = 10

// snapshotRefusal returns why the replicas cannot be compared by snapshots. An automatic scrub must be harmless
// even if the controller fails meanwhile, so it needs room for the case that all data is rewritten.
func snapshotRefusal(w *model.World, d *model.Definition, nodes []string, isAutomatic bool) *replica.Blocker {
	online := "'scrub start " + d.Name + " --online', which needs no snapshot."
	for _, node := range nodes {
		r, _ := w.Resources.Get(d.Name, node)
		if reason := unsupportedReason(w, r, isAutomatic); reason != "" {
			return replica.Blocked("the replica on node '"+node+"' cannot be snapshotted: "+strings.TrimSuffix(reason,
				"."),
				"Run "+online)
		}
		if _, isUnlocked := w.MasterKey(); !isUnlocked && model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			return replica.Blocked("the master passphrase has not been entered",
				"Enter it with 'encryption enter-passphrase'.")
		}
		cause := shortage(w, r, func(volume int) int64 {
			if isAutomatic {
				return allocatedKiB(w, r, volume)
			}
			return 0
		})
		if cause != "" {
			return replica.Blocked(cause, "Extend the pool, or run "+online)
		}
	}
	return nil
}

// unsupportedReason accepts a snapshot of a thick volume only on request, because it slows down all writes.
func unsupportedReason(w *model.World, r *model.Resource, isAutomatic bool) string {
	return cmp.Or(snapshotting.UnsupportedReason(w, r, !isAutomatic), snapshotting.FullCopyReason(w, r))
}

func allocatedKiB(w *model.World, r *model.Resource, volume int) int64 {
	st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
	vs, _ := st.Volume(volume)
	return vs.AllocatedKiB
}

// shortage describes a pool of a replica that would lose its reserve if each volume grew by growthKiB, or returns "".
func shortage(w *model.World, r *model.Resource, growthKiB func(volume int) int64) string {
	neededKiB := map[string]int64{}
	for _, v := range r.Volumes {
		pool, exists := w.Pools.Get(r.Node, v.Pool)
		st, isKnown := w.PoolStatus.Get(r.Node, v.Pool)
		if !exists || !isKnown || !capability.Of(pool.Kind).Has(capability.Snapshots) {
			continue
		}
		neededKiB[v.Pool] += growthKiB(v.Number)
		name := "storage pool '" + v.Pool + "' on node '" + r.Node + "'"
		if missingKiB := neededKiB[v.Pool] + st.TotalKiB*reservePercent/100 - st.FreeKiB; missingKiB > 0 {
			return fmt.Sprintf("%s needs %d MiB more free space", name, (missingKiB+1023)>>10)
		}
		if st.MetaPercent > 100-reservePercent {
			return "the metadata of " + name + " is nearly full"
		}
	}
	return ""
}

// repairShortage describes a pool that the full resync of a replica could fill, or returns "".
func (r *run) repairShortage(target *model.Resource) string {
	w := r.tx.World
	discardsZeros := func(volume int) bool {
		vd, _ := r.d.Volume(volume)
		granularity, _ := w.Prop(r.d, keyResyncDiscard)
		return cmp.Or(vd.Props[keyResyncDiscard], granularity, "0") != "0"
	}
	return shortage(w, target, func(volume int) int64 {
		growthKiB := replica.NetKiB(w, r.d.Name, volume)
		if discardsZeros(volume) && !model.HasLayer(target.Stack, v1.LayerTypeLuks) {
			growthKiB = min(growthKiB, max(r.DataKiB[volume], allocatedKiB(w, target, volume)))
		}
		isShared := slices.ContainsFunc(snapshotting.OnNode(w, target.Node, r.d.Name),
			func(s *model.SnapshotDefinition) bool { return !s.ForScrub })
		if r.Request.WithoutSnapshot && !isShared && r.d.Clone == nil {
			growthKiB -= allocatedKiB(w, target, volume)
		}
		return max(growthKiB, 0)
	})
}

const keyResyncDiscard = "DrbdOptions/Disk/rs-discard-granularity"
