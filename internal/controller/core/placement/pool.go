package placement

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// FallbackPool returns the storage pool for a disk on a node if neither the user nor a property selects one.
// In order of preference, it is a pool that the group lists, a pool that other replicas use, the default
// pool, or any pool. The placer chooses among equally preferred pools. The result is "" if the node has no
// pool with storage.
func FallbackPool(w *model.World, d *model.Definition, node string, stack []v1.LayerType) string {
	filter := v1.AutoSelectFilter{}
	if g, ok := w.Groups.Get(d.Group); ok {
		filter = g.Filter
	}
	var all []string
	for p := range w.Pools.Under(node) {
		if !p.Diskless() {
			all = append(all, p.Name)
		}
	}
	for _, names := range [][]string{filter.StoragePoolList, poolsInUse(w, d.Name), {model.DefaultPool}, all} {
		matching := slices.DeleteFunc(slices.Clone(all), func(p string) bool {
			return !slices.ContainsFunc(names, func(n string) bool { return model.Key(n) == model.Key(p) })
		})
		switch len(matching) {
		case 0: // try the next source
		case 1:
			return matching[0]
		default:
			return cmp.Or(preferredPool(w, d, node, matching, &filter, stack), matching[0])
		}
	}
	return ""
}

// poolsInUse returns the names of the pools that hold the disks of a definition's replicas.
func poolsInUse(w *model.World, definition string) []string {
	var out []string
	for _, r := range Replicas(w, definition) {
		if !r.Diskless && !r.Deleting {
			out = append(out, r.Pool)
		}
	}
	return out
}

// preferredPool returns the pool that the placer chooses among the given pools of a node, or "". The user
// chose the node, so the group's node constraints do not apply.
func preferredPool(
	w *model.World, d *model.Definition, node string, among []string, filter *v1.AutoSelectFilter, stack []v1.LayerType,
) string {
	sizes, err := volumeSizes(w, d, stack)
	if err != nil {
		return ""
	}
	deployed := slices.DeleteFunc(Replicas(w, d.Name), func(r placer.Replica) bool {
		return model.Key(r.Node) == model.Key(node)
	})
	res, err := placer.Place(Nodes(w), Pools(w), deployed, placer.Query{
		Resource:       d.Name,
		Additional:     1,
		ExplicitNode:   true,
		NodeNames:      []string{node},
		StoragePools:   among,
		Providers:      toProviderKinds(filter.ProviderList),
		LayerStack:     stack,
		VolumeSizesKiB: sizes,
		AllowMixing:    mixing.IsAllowed(w, d),
		MinIOSizeBytes: mixing.FrozenBlockSize(w, d),
		Weights:        weights(w),
	})
	if err != nil || len(res.Chosen) == 0 {
		return ""
	}
	return res.Chosen[0].Name
}
