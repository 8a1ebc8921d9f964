package placement

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// UnnamedPool is the storage pool on a node for the disk of a replica where neither the
// user nor a property names one: one that the group names, else one that other replicas
// use, else the default one, else any. Among several the placer chooses. It is empty where
// the node has no pool with storage.
func UnnamedPool(w *model.World, d *model.Definition, node string, stack []v1.LayerType) string {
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
		there := slices.DeleteFunc(slices.Clone(all), func(p string) bool {
			return !slices.ContainsFunc(names, func(n string) bool { return model.Key(n) == model.Key(p) })
		})
		switch len(there) {
		case 0:
		case 1:
			return there[0]
		default:
			return cmp.Or(preferred(w, d, node, there, &filter, stack), there[0])
		}
	}
	return ""
}

// poolsInUse names the pools that have the disks of a definition's replicas.
func poolsInUse(w *model.World, definition string) []string {
	var out []string
	for _, r := range Replicas(w, definition) {
		if !r.Diskless && !r.Deleting {
			out = append(out, r.Pool)
		}
	}
	return out
}

// preferred is the pool among some of a node that the placer takes; empty for none. The
// node is the user's choice, so the group's rules about nodes do not count.
func preferred(w *model.World, d *model.Definition, node string, among []string, filter *v1.AutoSelectFilter, stack []v1.LayerType) string {
	sizes, err := volumeSizes(w, d, stack)
	if err != nil {
		return ""
	}
	deployed := slices.DeleteFunc(Replicas(w, d.Name), func(r placer.Replica) bool { return model.Key(r.Node) == model.Key(node) })
	res, err := placer.Place(Nodes(w), Pools(w), deployed, placer.Query{Resource: d.Name, Additional: 1, ByHand: true,
		NodeNames: []string{node}, StoragePools: among, Providers: kinds(filter.ProviderList), LayerStack: stack, VolumeSizesKiB: sizes,
		AllowMixing: mixing.Allowed(w, d), MinIOSizeBytes: mixing.KeptBlock(w, d), Weights: weights(w)})
	if err != nil || len(res.Chosen) == 0 {
		return ""
	}
	return res.Chosen[0].Name
}
