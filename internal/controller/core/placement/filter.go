// Package placement connects the cluster state to the pure placer. It converts nodes, pools and replicas to
// the placer's input, and turns the placer's choice into replicas.
package placement

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Overlay applies a request's filter on top of a group's filter. Fields that are set take precedence, and
// absent fields keep their value. An empty list, or a list of only empty strings, clears the field.
func Overlay(base v1.AutoSelectFilter, override *v1.AutoSelectFilter) (v1.AutoSelectFilter, error) {
	if override == nil {
		return base, nil
	}
	out := base
	if override.PlaceCount != nil {
		out.PlaceCount = override.PlaceCount
		if *override.PlaceCount == 0 {
			out.PlaceCount = nil
		}
	}
	if override.AdditionalPlaceCount != nil {
		out.AdditionalPlaceCount = override.AdditionalPlaceCount
	}
	lists := []struct{ to, from *[]string }{
		{&out.NodeNameList, &override.NodeNameList}, {&out.StoragePoolList, &override.StoragePoolList},
		{&out.StoragePoolDisklessList, &override.StoragePoolDisklessList},
		{&out.NotPlaceWithRsc, &override.NotPlaceWithRsc},
		{&out.ReplicasOnSame, &override.ReplicasOnSame}, {&out.ReplicasOnDifferent, &override.ReplicasOnDifferent},
		{&out.LayerStack, &override.LayerStack}, {&out.ProviderList, &override.ProviderList},
	}
	for _, l := range lists {
		if *l.from != nil {
			*l.to = slices.DeleteFunc(slices.Clone(*l.from), func(s string) bool { return s == "" })
		}
		if len(*l.to) == 0 {
			*l.to = nil
		}
	}
	out.LayerStack, out.ProviderList = toUpper(out.LayerStack), toUpper(out.ProviderList)
	if override.StoragePool != "" && override.StoragePoolList == nil {
		out.StoragePoolList = []string{override.StoragePool}
	}
	if override.XReplicasOnDifferentMap != nil {
		out.XReplicasOnDifferentMap = override.XReplicasOnDifferentMap
	}
	if len(out.XReplicasOnDifferentMap) == 0 {
		out.XReplicasOnDifferentMap = nil
	}
	if override.NotPlaceWithRscRegex != nil {
		out.NotPlaceWithRscRegex = override.NotPlaceWithRscRegex
	}
	if out.NotPlaceWithRscRegex != nil && *out.NotPlaceWithRscRegex == "" {
		out.NotPlaceWithRscRegex = nil
	}
	if override.DisklessOnRemaining != nil {
		out.DisklessOnRemaining = override.DisklessOnRemaining
	}
	if override.DisklessType != "" {
		out.DisklessType = override.DisklessType
	}
	return out, nil
}

// toUpper converts layer and provider names to upper case, as the API returns them.
func toUpper(list []string) []string {
	var out []string
	for _, s := range list {
		out = append(out, strings.ToUpper(s))
	}
	return out
}

// CheckFilter validates a filter without consulting the cluster state.
func CheckFilter(f *v1.AutoSelectFilter) error {
	if f.PlaceCount != nil && *f.PlaceCount < -1 {
		return apierror.New(v1.FailInvalidPlaceCount, "%d is not a valid place count.", *f.PlaceCount).
			Because("field 'place_count' must be at least 1, or 0 to clear it, or -1 for all nodes").
			Fix("Specify the number of diskful replicas.")
	}
	if _, _, err := definition.CheckStack(toLayerTypes(f.LayerStack)); err != nil {
		return err
	}
	for _, p := range slices.Concat(f.StoragePoolList, f.StoragePoolDisklessList) {
		if f := name.CheckStoragePool(p); f != nil {
			return f
		}
	}
	for _, p := range f.ProviderList {
		if capability.Of(v1.ProviderKind(strings.ToUpper(p))).Kind == "" {
			return apierror.New(v1.FailInvalidProvider, "'%s' is not a valid storage provider.", p).
				Because("field 'provider_list' has an unknown value").
				Fix("Use %s.", capability.Names(capability.Implemented))
		}
	}
	if f.NotPlaceWithRscRegex != nil {
		if _, err := placer.CompileNotWith(*f.NotPlaceWithRscRegex); err != nil {
			return err
		}
	}
	for _, l := range []struct {
		name string
		list []string
	}{{"replicas_on_same", f.ReplicasOnSame}, {"replicas_on_different", f.ReplicasOnDifferent}} {
		for _, e := range l.list {
			if _, err := placer.ParseConstraint(l.name, e); err != nil {
				if f, ok := apierror.As(err); ok && f.Cause == "" {
					f.Because("field '%s' has an invalid entry: '%s'", l.name, e)
				}
				return err
			}
		}
	}
	for k, n := range f.XReplicasOnDifferentMap {
		if n < 1 {
			return apierror.New(v1.FailInvalidRequest, "%d is not a valid number of replicas for '%s'.", n, k).
				Because("field 'x_replicas_on_different_map' requires numbers of at least 1").
				Fix("Specify the number of replicas per value.")
		}
	}
	return nil
}

// UnknownPoolWarnings returns a warning for each storage pool in a filter that no node has.
func UnknownPoolWarnings(w *model.World, f *v1.AutoSelectFilter) []v1.ApiCallRc {
	var out []v1.ApiCallRc
	for _, name := range slices.Concat(f.StoragePoolList, f.StoragePoolDisklessList) {
		known := false
		for p := range w.Pools.All {
			known = known || model.Key(p.Name) == model.Key(name)
		}
		if !known {
			out = append(out, v1.ApiCallRc{
				RetCode: v1.WarnNotFound,
				Message: "No node has a storage pool '" + name + "'.",
				Cause: "The filter lists this pool, so nothing can be placed until it exists, " +
					"unless the filter also lists another pool.",
				Correction: "Create it with 'storage-pool create', or correct the name. " +
					"'storage-pool list' lists the existing pools.",
				ObjRefs: map[string]string{"StorPoolDfn": name},
			})
		}
	}
	return out
}

// CheckNodesExist rejects a filter that lists a nonexistent node. The filter may be nil.
func CheckNodesExist(w *model.World, f *v1.AutoSelectFilter) error {
	if f == nil {
		return nil
	}
	for _, n := range f.NodeNameList {
		if _, ok := w.Nodes.Get(n); !ok {
			return apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n).
				Because("field 'node_name_list' lists it, but there is no such node")
		}
	}
	return nil
}

func toLayerTypes(list []string) []v1.LayerType {
	var out []v1.LayerType
	for _, l := range list {
		out = append(out, v1.LayerType(strings.ToUpper(l)))
	}
	return out
}

func toProviderKinds(list []string) []v1.ProviderKind {
	var out []v1.ProviderKind
	for _, p := range list {
		out = append(out, v1.ProviderKind(strings.ToUpper(p)))
	}
	return out
}

// StatedCount returns the total number of disks that a request asks for, or 0. f may be nil.
func StatedCount(f *v1.AutoSelectFilter) int {
	if f == nil || f.PlaceCount == nil || f.DisklessType != "" {
		return 0
	}
	if f.AdditionalPlaceCount != nil && *f.AdditionalPlaceCount > 0 {
		return 0
	}
	return max(0, int(*f.PlaceCount))
}
