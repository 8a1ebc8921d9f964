package resourcegroup

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

func queryRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/resource-groups/{resource_group}/query-max-volume-size", maxSizesOfGroup, route.Spec{
			Name: "ResourceGroup.QueryMaxVolumeSize", Access: authz.Readers,
			Summary: "Get the largest volumes that a group can place.",
		}),
		route.Query("OPTIONS /v1/query-max-volume-size", maxSizes, route.Spec{
			Access: authz.Readers, BodyOptional: true,
			Summary: "Get the largest volumes that fit the given placement rules.",
		}),
		route.Query("POST /v1/resource-groups/{resource_group}/query-size-info", sizeInfo, route.Spec{
			Access: authz.Readers, BodyOptional: true,
			Summary: "Get the capacity that is available to a group.",
		}),
		route.Query("POST /v1/queries/resource-groups/query-all-size-info", allSizeInfo, route.Spec{
			Access: authz.Readers, BodyOptional: true,
			Summary: "Get the capacity that is available to each group.",
		}),
	}
}

// placerQuery builds the placer query for a volume of a resource definition that does not exist yet. It
// requires only the layers that the filter names.
func placerQuery(w *model.World, f *v1.AutoSelectFilter, d *model.Definition) (placer.Query, error) {
	if err := placement.CheckFilter(f); err != nil {
		return placer.Query{}, err
	}
	var stack []v1.LayerType
	for _, l := range f.LayerStack {
		stack = append(stack, v1.LayerType(strings.ToUpper(l)))
	}
	q, err := placement.Query(w, f, stack)
	q.AllowMixing = mixing.IsAllowed(w, d)
	return q, err
}

func maxSizesOfGroup(w *model.World, r *route.Request) (v1.MaxVolumeSizes, error) {
	g, err := Find(w, r.Param("resource_group"))
	if err != nil {
		return v1.MaxVolumeSizes{}, err
	}
	return maxSizesFor(w, &g.Filter, &model.Definition{Group: g.Name})
}

func maxSizes(w *model.World, _ *route.Request, in *v1.AutoSelectFilter) (v1.MaxVolumeSizes, error) {
	return maxSizesFor(w, in, &model.Definition{})
}

// maxSizesFor returns the maximum volume sizes for d, a resource definition that does not exist yet.
func maxSizesFor(w *model.World, f *v1.AutoSelectFilter, d *model.Definition) (v1.MaxVolumeSizes, error) {
	if err := placement.CheckNodesExist(w, f); err != nil {
		return v1.MaxVolumeSizes{}, err
	}
	filter, err := placement.Overlay(v1.AutoSelectFilter{}, f)
	if err != nil {
		return v1.MaxVolumeSizes{}, err
	}
	if filter.PlaceCount == nil || *filter.PlaceCount < 1 {
		return v1.MaxVolumeSizes{}, apierror.New(v1.FailInvalidPlaceCount, "The number of replicas is missing.").
			Because("field 'place_count' must be at least 1").Fix("Specify the place count.")
	}
	q, err := placerQuery(w, &filter, d)
	if err != nil {
		return v1.MaxVolumeSizes{}, err
	}
	pools := placement.PoolsForNewResource(w, q.LayerStack, q.PlaceCount)
	sizes, err := placer.MaxVolumeSizes(placement.Nodes(w), pools, nil, q)
	if err != nil {
		return v1.MaxVolumeSizes{}, err
	}
	out := v1.MaxVolumeSizes{DefaultMaxOversubscriptionRatio: placer.DefaultRatio}
	stack := q.LayerStack
	if d.Group != "" {
		stack = name.ChooseStack(nil, nil, stack, false) // include the overhead of the layers that a spawn uses
	}
	for _, s := range sizes {
		size := min(s.MaxVolumeSizeKiB, placement.UsableKiB(w, d, s.OversubscribedKiB, stack))
		c := v1.Candidate{StoragePool: s.Pool, MaxVolumeSizeKiB: size, AllThin: s.AllThin}
		for _, v := range s.Next {
			c.NodeNames = append(c.NodeNames, v.Node)
		}
		out.Candidates = append(out.Candidates, c)
	}
	return out, nil
}

func sizeInfo(w *model.World, r *route.Request, in *v1.QuerySizeInfoRequest) (v1.QuerySizeInfoResponse, error) {
	g, err := Find(w, r.Param("resource_group"))
	if err != nil {
		return v1.QuerySizeInfoResponse{}, err
	}
	return sizeInfoOf(w, g, in.SelectFilter)
}

func allSizeInfo(
	w *model.World, _ *route.Request, in *v1.QueryAllSizeInfoRequest,
) (v1.QueryAllSizeInfoResponse, error) {
	out := v1.QueryAllSizeInfoResponse{Result: map[string]v1.QuerySizeInfoResponse{}}
	for g := range w.Groups.All {
		info, err := sizeInfoOf(w, g, in.SelectFilter)
		if err != nil {
			return v1.QueryAllSizeInfoResponse{}, err
		}
		out.Result[g.Name] = info
	}
	return out, nil
}

// sizeInfoOf returns the size that could currently be spawned. If nothing can be spawned, that is not an
// error; the response lists the reasons in its reports.
func sizeInfoOf(w *model.World, g *model.Group, override *v1.AutoSelectFilter) (v1.QuerySizeInfoResponse, error) {
	if err := placement.CheckNodesExist(w, override); err != nil {
		return v1.QuerySizeInfoResponse{}, err
	}
	filter, err := placement.Overlay(g.Filter, override)
	if err != nil {
		return v1.QuerySizeInfoResponse{}, err
	}
	if filter.PlaceCount == nil {
		placeCount := v1.FlexInt(2)
		filter.PlaceCount = &placeCount
	}
	q, err := placerQuery(w, &filter, &model.Definition{Group: g.Name})
	if err != nil {
		return v1.QuerySizeInfoResponse{}, err
	}
	q.LayerStack = name.ChooseStack(nil, nil, q.LayerStack, false) // the same stack as a spawn
	info := &v1.QuerySizeInfoResponseSpaceInfo{DefaultMaxOversubscriptionRatio: placer.DefaultRatio}
	out := v1.QuerySizeInfoResponse{SpaceInfo: info}
	pools := placement.PoolsForNewResource(w, q.LayerStack, q.PlaceCount)
	sizes, err := placer.MaxVolumeSize(placement.Nodes(w), pools, nil, q)
	if f, ok := apierror.As(err); ok {
		out.Reports = append(out.Reports, f.RC())
	} else if err != nil {
		return out, err
	}
	info.MaxVlmSizeInKiB = placement.UsableKiB(w, &model.Definition{Group: g.Name}, sizes.MaxVolumeSizeKiB,
		q.LayerStack)
	info.AvailableSizeInKiB, info.CapacityInKiB = sizes.AvailableKiB, sizes.CapacityKiB
	for _, v := range sizes.Next {
		info.NextSpawnResult = append(info.NextSpawnResult, nextSpawn(pools, v))
	}
	return out, nil
}

func nextSpawn(pools []*placer.Pool, v placer.Decision) v1.QuerySizeInfoSpawnResult {
	out := v1.QuerySizeInfoSpawnResult{NodeName: v.Node, StorPoolName: v.Name}
	for _, p := range pools {
		if p.Node == v.Node && p.Name == v.Name && p.Thin {
			out.StorPoolFreeCapacityOversubscriptionRatio = p.RatioFree
			out.StorPoolTotalCapacityOversubscriptionRatio = p.RatioTotal
			out.StorPoolOversubscriptionRatio = min(p.RatioFree, p.RatioTotal)
		}
	}
	return out
}
