package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Oversubscription bets on what applications will write. This file counts what Holdfast itself writes: a resync
// allocates its data at once.

// How full a resync may make a thin pool, if it is background work and if a user has asked for the disk.
const (
	MaxBackgroundPercent = 85
	maxRequestedPercent  = 95
)

// ResyncKiB returns how much a new disk with the given layers allocates in a thin pool. Any replica can be the source
// of the resync, and layers such as LUKS turn unallocated blocks into data.
func ResyncKiB(w *model.World, d *model.Definition, stack []v1.LayerType) (kib int64) {
	if !model.HasLayer(stack, v1.LayerTypeDrbd) {
		return 0
	}
	isPlain := desired.IsPlain(stack)
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful {
			kib, isPlain = max(kib, AllocatedKiB(w, r)), isPlain && desired.IsPlain(r.Stack)
		}
	}
	if isPlain {
		return kib
	}
	return ProvisionedKiB(w, d, stack)
}

// ProvisionedKiB returns the size of all backing volumes of a disk with the given layers.
func ProvisionedKiB(w *model.World, d *model.Definition, stack []v1.LayerType) (kib int64) {
	sizes, _ := volumeSizes(w, d, stack) // the creation of the disk reports an invalid size
	for _, size := range sizes {
		kib += size
	}
	return kib
}

// AllocatedKiB returns the space that a replica was last reported to occupy.
func AllocatedKiB(w *model.World, r *model.Resource) (kib int64) {
	if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok {
		for _, v := range st.Volumes {
			kib += v.AllocatedKiB
		}
	}
	return kib
}

// incomingKiB returns what the unfinished resyncs have yet to allocate in a thin pool.
func incomingKiB(w *model.World, p *placer.Pool) (kib int64) {
	isSyncTarget := func(v model.Volume) bool { return v.Start == string(drbd.StartFull) }
	for r := range w.ResourcesIn(p.Node, p.Name) {
		if !slices.ContainsFunc(r.Volumes, isSyncTarget) || replica.WasUpToDate(w, r) {
			continue
		}
		if d, ok := w.Definitions.Get(r.Definition); ok && replica.WillBeDiskful(w, r) {
			kib += max(0, ResyncKiB(w, d, r.Stack)-AllocatedKiB(w, r))
		}
	}
	return kib
}

// WhyNoRoom returns why a resync of kib, together with the unfinished resyncs, would fill a thin pool to more than
// maxPercent, or "". A thick pool reserves the space of a volume in advance.
func WhyNoRoom(w *model.World, p *placer.Pool, kib, maxPercent int64) string {
	if !p.Thin || !p.CapacityKnown {
		return ""
	}
	room := roomKiB(w, p, maxPercent)
	if kib <= room {
		return ""
	}
	return fmt.Sprintf("Holdfast would write %d MiB, but only %d MiB fit until the thin pool is %d %% full",
		kib>>10, max(0, room)>>10, maxPercent)
}

func roomKiB(w *model.World, p *placer.Pool, maxPercent int64) int64 {
	return p.FreeKiB - incomingKiB(w, p) - p.TotalKiB*(100-maxPercent)/100
}

// writesEverything reports whether syncing or growing a disk with the given layers allocates the whole range.
func writesEverything(stack []v1.LayerType) bool {
	return model.HasLayer(stack, v1.LayerTypeDrbd) && !desired.IsPlain(stack)
}

// PoolsForNewResource is like Pools, but limits the size of volumes to the room for the initial sync of count disks.
func PoolsForNewResource(w *model.World, stack []v1.LayerType, count int) []*placer.Pool {
	pools := Pools(w)
	if count < 2 || !writesEverything(stack) {
		return pools
	}
	pools = slices.Clone(pools)
	for i, shared := range pools {
		if p := *shared; p.Thin {
			p.MaxVolumeKiB = new(max(0, roomKiB(w, &p, maxRequestedPercent)))
			pools[i] = &p
		}
	}
	return pools
}

// checkRoomToGrow checks that a thin pool can take the zeros with which a replica fills the new range.
func checkRoomToGrow(w *model.World, r *model.Resource, p *model.Pool, moreKiB int64) error {
	if !writesEverything(r.Stack) || moreKiB <= 0 {
		return nil
	}
	if cause := WhyNoRoom(w, Pool(w, p), moreKiB, maxRequestedPercent); cause != "" {
		return noRoomError(p, cause).Fix("Choose a smaller size, or add storage.")
	}
	return nil
}

func noRoomError(p *model.Pool, cause string) *apierror.Error {
	return apierror.New(v1.FailNotEnoughFreeSpace, "Storage pool '%s' on node '%s' does not have enough space.",
		p.Name, p.Node).Because("%s", cause).Ref("Node", p.Node).Ref("StorPoolDfn", p.Name)
}

// roomCheck returns the check for count new disks that a user has requested.
func roomCheck(w *model.World, d *model.Definition, stack []v1.LayerType, count int) func(*placer.Pool) string {
	kib := ResyncKiB(w, d, stack)
	hasSource := count != 1 || slices.ContainsFunc(replica.Replicas(w, d.Name), replica.HasActiveDisk)
	return func(p *placer.Pool) string {
		if !hasSource || kib == 0 {
			return ""
		}
		return WhyNoRoom(w, p, kib, maxRequestedPercent)
	}
}

// checkNewDisk checks the pools of a disk that a user has requested. neededKiB is its size by pool name.
func checkNewDisk(
	w *model.World, d *model.Definition, node string, stack []v1.LayerType, neededKiB map[string]int64,
) error {
	joinsData := model.HasLayer(stack, v1.LayerTypeDrbd) && replica.OtherUpToDate(w, d.Name, "") != nil
	if n, ok := w.Nodes.Get(node); ok && joinsData {
		if cause := nodesWithLeftovers(w, d.Name)[n.Name]; cause != "" {
			return apierror.New(v1.FailExistsResource, "Cannot create resource '%s' on node '%s'.", d.Name, n.Name).
				Because("%s", cause).Fix("Choose another node, or remove the leftover.").Ref("Node", n.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(neededKiB)) {
		p, _ := w.Pools.Get(node, name)
		if err := cmp.Or(checkPoolUsable(w, p), checkFreeSpace(w, p, neededKiB[name])); err != nil {
			return err
		}
		pool := Pool(w, p)
		cause := roomCheck(w, d, stack, 1)(pool)
		// With several pools, each receives at most its own volumes.
		if cause != "" && WhyNoRoom(w, pool, neededKiB[name], maxRequestedPercent) != "" {
			return noRoomError(p, cause).Fix("Choose another pool, or add storage.")
		}
	}
	return nil
}
