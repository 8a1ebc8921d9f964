// Package placement joins the state with the pure placer: it describes nodes, pools
// and replicas to it and turns its choice into replicas.
package placement

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Overlay lays a request's filter over a group's: what is given wins, an empty
// list clears, and so does one with nothing but an empty text; what is absent stays.
func Overlay(base v1.AutoSelectFilter, over *v1.AutoSelectFilter) (v1.AutoSelectFilter, error) {
	if over == nil {
		return base, nil
	}
	out := base
	if over.PlaceCount != nil {
		out.PlaceCount = over.PlaceCount
		if *over.PlaceCount == 0 {
			out.PlaceCount = nil
		}
	}
	if over.AdditionalPlaceCount != nil {
		out.AdditionalPlaceCount = over.AdditionalPlaceCount
	}
	lists := []struct{ to, from *[]string }{
		{&out.NodeNameList, &over.NodeNameList}, {&out.StoragePoolList, &over.StoragePoolList},
		{&out.StoragePoolDisklessList, &over.StoragePoolDisklessList}, {&out.NotPlaceWithRsc, &over.NotPlaceWithRsc},
		{&out.ReplicasOnSame, &over.ReplicasOnSame}, {&out.ReplicasOnDifferent, &over.ReplicasOnDifferent},
		{&out.LayerStack, &over.LayerStack}, {&out.ProviderList, &over.ProviderList},
	}
	for _, l := range lists {
		if *l.from != nil {
			*l.to = slices.DeleteFunc(slices.Clone(*l.from), func(s string) bool { return s == "" })
		}
		if len(*l.to) == 0 {
			*l.to = nil
		}
	}
	out.LayerStack, out.ProviderList = upper(out.LayerStack), upper(out.ProviderList)
	if over.StoragePool != "" && over.StoragePoolList == nil {
		out.StoragePoolList = []string{over.StoragePool}
	}
	if over.XReplicasOnDifferentMap != nil {
		out.XReplicasOnDifferentMap = over.XReplicasOnDifferentMap
	}
	if len(out.XReplicasOnDifferentMap) == 0 {
		out.XReplicasOnDifferentMap = nil
	}
	if over.NotPlaceWithRscRegex != nil {
		out.NotPlaceWithRscRegex = over.NotPlaceWithRscRegex
	}
	if out.NotPlaceWithRscRegex != nil && *out.NotPlaceWithRscRegex == "" {
		out.NotPlaceWithRscRegex = nil
	}
	if over.DisklessOnRemaining != nil {
		out.DisklessOnRemaining = over.DisklessOnRemaining
	}
	if over.DisklessType != "" {
		out.DisklessType = over.DisklessType
	}
	return out, nil
}

// upper spells the names of kinds as the API answers them, however they were sent.
func upper(list []string) []string {
	var out []string
	for _, s := range list {
		out = append(out, strings.ToUpper(s))
	}
	return out
}

// CheckFilter checks what a filter says on its own.
func CheckFilter(f *v1.AutoSelectFilter) error {
	if f.PlaceCount != nil && *f.PlaceCount < -1 {
		return apierror.New(v1.FailInvalidPlaceCount, "%d is no place count.", *f.PlaceCount).
			Because("field 'place_count' must be at least 1, 0 to clear it, or −1 for all nodes").
			Fix("Give the number of diskful replicas.")
	}
	if _, _, err := definition.Stack(layers(f.LayerStack)); err != nil {
		return err
	}
	for _, p := range slices.Concat(f.StoragePoolList, f.StoragePoolDisklessList) {
		if f := name.CheckStoragePool(p); f != nil {
			return f
		}
	}
	for _, p := range f.ProviderList {
		if capability.Of(v1.ProviderKind(strings.ToUpper(p))).Kind == "" {
			return apierror.New(v1.FailInvalidProvider, "'%s' is no storage provider.", p).
				Because("field 'provider_list' has an unknown value").Fix("Use %s.", capability.Names(capability.Driven))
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
			if _, err := placer.ParseRule(l.name, e); err != nil {
				if f, ok := apierror.As(err); ok && f.Cause == "" {
					f.Because("field '%s' has an entry that is no rule: '%s'", l.name, e)
				}
				return err
			}
		}
	}
	for k, n := range f.XReplicasOnDifferentMap {
		if n < 1 {
			return apierror.New(v1.FailInvalidRequest, "%d is no number of replicas for '%s'.", n, k).
				Because("field 'x_replicas_on_different_map' needs numbers of at least 1").Fix("Give the number of replicas per value.")
		}
	}
	return nil
}

// UnknownPools warns about storage pools in a filter that no node has.
func UnknownPools(w *model.World, f *v1.AutoSelectFilter) []v1.ApiCallRc {
	var out []v1.ApiCallRc
	for _, name := range slices.Concat(f.StoragePoolList, f.StoragePoolDisklessList) {
		known := false
		for p := range w.Pools.All {
			known = known || model.Key(p.Name) == model.Key(name)
		}
		if !known {
			out = append(out, v1.ApiCallRc{RetCode: v1.WarnNotFound, Message: "No node has a storage pool '" + name + "'.",
				Cause:      "The filter names it, so that nothing can be placed as long as that is so, unless another one is named too.",
				Correction: "Create it with 'storage-pool create', or correct the name; 'storage-pool list' shows what is there.",
				ObjRefs:    map[string]string{"StorPoolDfn": name}})
		}
	}
	return out
}

// KnownNodes refuses a filter that asks for a node that there is not. nil is a filter that
// asks for nothing.
func KnownNodes(w *model.World, f *v1.AutoSelectFilter) error {
	if f == nil {
		return nil
	}
	for _, n := range f.NodeNameList {
		if _, ok := w.Nodes.Get(n); !ok {
			return apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n).
				Because("field 'node_name_list' names it, but there is no such node")
		}
	}
	return nil
}

func layers(list []string) []v1.LayerType {
	var out []v1.LayerType
	for _, l := range list {
		out = append(out, v1.LayerType(strings.ToUpper(l)))
	}
	return out
}

func kinds(list []string) []v1.ProviderKind {
	var out []v1.ProviderKind
	for _, p := range list {
		out = append(out, v1.ProviderKind(strings.ToUpper(p)))
	}
	return out
}
