// Package resourcegroup implements the endpoints for resource groups and volume groups, the templates and
// placement policies from which resources are spawned.
package resourcegroup

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Routes returns the resource group and volume group endpoints.
func Routes() []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/resource-groups", list, route.Spec{
			Access: authz.Readers, Query: "resource_groups props offset limit",
			Summary: "List resource groups.",
		}),
		route.Read("GET /v1/resource-groups/{resource_group}", get, route.Spec{
			Name: "ResourceGroup.Get", Access: authz.Readers,
			Summary: "Get a resource group.",
		}),
		route.Write("POST /v1/resource-groups", create, route.Spec{
			Name: "ResourceGroup.Create", Access: authz.Provisioners, AlsoFor: authz.Platform, Status: 201,
			Mask:    v1.MaskResourceGroup | v1.MaskCreate,
			Summary: "Create a resource group.",
		}),
		route.Write("PUT /v1/resource-groups/{resource_group}", modify, route.Spec{
			Name: "ResourceGroup.Modify", Access: authz.Provisioners, AlsoFor: authz.Platform,
			Mask:    v1.MaskResourceGroup | v1.MaskModify,
			Summary: "Change a resource group.",
		}),
		route.Command("DELETE /v1/resource-groups/{resource_group}", remove, route.Spec{
			Name: "ResourceGroup.Delete", Access: authz.Provisioners, AlsoFor: authz.Platform,
			Mask:    v1.MaskResourceGroup | v1.MaskDelete,
			Summary: "Delete a resource group.",
		}),
		route.Read("GET /v1/resource-groups/properties/info", route.PropertyInfoReader(prop.ResourceGroup), route.Spec{
			Name: "ResourceGroup.PropertiesInfo", Access: authz.Readers,
			Summary: "Describe the properties of resource groups.",
		}),
		route.Write("POST /v1/resource-groups/{resource_group}/spawn", spawn, route.Spec{
			Name: "ResourceGroup.Spawn", Access: authz.Tenants, Status: 201,
			Mask:    v1.MaskResourceDefinition | v1.MaskCreate,
			Summary: "Create a resource from a group and place its replicas.",
		}),
		route.Write("POST /v1/resource-groups/{resource_group}/adjust", adjust, route.Spec{
			Name: "ResourceGroup.Adjust", Access: authz.Tenants, Mask: v1.MaskResourceGroup | v1.MaskModify,
			BodyOptional: true,
			Summary:      "Make the resources of a group match its placement rules.",
		}),
		route.Write("POST /v1/resource-groups/adjustall", adjustAll, route.Spec{
			Name: "ResourceGroup.AdjustAll", Access: authz.Operators, Mask: v1.MaskResourceGroup | v1.MaskModify,
			BodyOptional: true,
			Summary:      "Make the resources of all groups match their placement rules.",
		}),
	}, volumeGroupRoutes(), queryRoutes())
}

// Find returns the named resource group, or a not-found error.
func Find(w *model.World, n string) (*model.Group, error) {
	if g, ok := w.Groups.Get(n); ok {
		return g, nil
	}
	return nil, apicall.NotFound(v1.FailNotFoundResourceGroup, describe.GroupName(n), "RscGrp", n)
}

func list(w *model.World, r *route.Request) ([]v1.ResourceGroup, error) {
	filter := route.NameFilter(r, "resource_groups")
	out := []v1.ResourceGroup{}
	for g := range w.Groups.All {
		if filter.Has(g.Name) && route.HasProps(r, g.Props) {
			out = append(out, render.Group(g))
		}
	}
	return route.Page(r, out), nil
}

func get(w *model.World, r *route.Request) (v1.ResourceGroup, error) {
	g, err := Find(w, r.Param("resource_group"))
	if err != nil {
		return v1.ResourceGroup{}, err
	}
	return render.Group(g), nil
}

func create(tx *model.Tx, _ *route.Request, in *v1.ResourceGroup) ([]v1.ApiCallRc, error) {
	if f := name.CheckResourceGroup(in.Name); f != nil {
		return nil, f
	}
	if _, ok := tx.Groups.Get(in.Name); ok {
		return nil, apicall.AlreadyExists(v1.FailExistsResourceGroup, describe.GroupName(in.Name)).
			Ref("RscGrp", in.Name)
	}
	props, _, err := apicall.ModifyProps(prop.ResourceGroup, nil, in.Props, nil, nil)
	if err != nil {
		return nil, err
	}
	g := &model.Group{Name: in.Name, UUID: tx.NewUUID(), Description: in.Description, Props: props}
	if in.SelectFilter != nil {
		if err := checkSelectFilter(tx.World, in.SelectFilter, 1); err != nil {
			return nil, err
		}
		if g.Filter, err = placement.Overlay(v1.AutoSelectFilter{}, in.SelectFilter); err != nil {
			return nil, err
		}
	}
	if err := setPeerSlots(g, in.PeerSlots); err != nil {
		return nil, err
	}
	if err := placement.CheckFilter(&g.Filter); err != nil {
		return nil, err
	}
	tx.PutGroup(g)
	if err := netoptions.CheckGroup(tx.Base(), tx.World, g.Name); err != nil {
		return nil, err
	}
	out := []v1.ApiCallRc{apicall.Created(describe.GroupName(g.Name), g.UUID, "RscGrp", g.Name)}
	return slices.Concat(out, placement.UnknownPoolWarnings(tx.World, &g.Filter), warnUnreplicated(g)), nil
}

// warnUnreplicated warns if a group places several disks that are not replicas of each other.
func warnUnreplicated(g *model.Group) []v1.ApiCallRc {
	isDRBD := func(layer string) bool { return strings.EqualFold(layer, string(v1.LayerTypeDrbd)) }
	if g.PlaceCount() < 2 || len(g.Filter.LayerStack) == 0 || slices.ContainsFunc(g.Filter.LayerStack, isDRBD) {
		return nil
	}
	return []v1.ApiCallRc{{RetCode: v1.WarnInvalidConfig, ObjRefs: map[string]string{"RscGrp": g.Name},
		Message:    "Resources of group '" + g.Name + "' get disks on several nodes but are not replicated.",
		Cause:      "The layer list has no DRBD. Data that is written on one node does not reach the other nodes.",
		Correction: "For redundancy, use --layer-list drbd,storage. Otherwise use --place-count 1."}}
}

// checkSelectFilter checks that the place count of a filter is at least minCount and that the nodes it names
// exist. In a modification, a place count of 0 clears the setting.
func checkSelectFilter(w *model.World, f *v1.AutoSelectFilter, minCount v1.FlexInt) error {
	if f.PlaceCount != nil && *f.PlaceCount < minCount {
		return apierror.New(v1.FailInvalidPlaceCount, "%d is not a valid place count for a resource group.",
			*f.PlaceCount).
			Because("field 'place_count' must be at least 1").Fix("Specify the number of diskful replicas.")
	}
	return placement.CheckNodesExist(w, f)
}

func setPeerSlots(g *model.Group, n *v1.FlexInt) error {
	if n == nil {
		return nil
	}
	if f := name.CheckPeerSlots(int(*n)); f != nil {
		return f
	}
	g.PeerSlots = int(*n)
	return nil
}

func modify(tx *model.Tx, r *route.Request, in *v1.ResourceGroupModify) ([]v1.ApiCallRc, error) {
	g, err := Find(tx.World, r.Param("resource_group"))
	if err != nil {
		return nil, err
	}
	props, msgs, err := apicall.ModifyProps(prop.ResourceGroup, g.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	next := *g
	next.Props = props
	if in.Description != nil {
		next.Description = *in.Description
	}
	if in.SelectFilter != nil {
		if err := checkSelectFilter(tx.World, in.SelectFilter, 0); err != nil {
			return nil, err
		}
		if next.Filter, err = placement.Overlay(g.Filter, in.SelectFilter); err != nil {
			return nil, err
		}
	}
	if err := setPeerSlots(&next, in.PeerSlots); err != nil {
		return nil, err
	}
	if err := placement.CheckFilter(&next.Filter); err != nil {
		return nil, err
	}
	tx.PutGroup(&next)
	if err := netoptions.CheckGroup(tx.Base(), tx.World, g.Name); err != nil {
		return nil, err
	}
	for d := range tx.DefinitionsOf(g.Name) {
		if err := mixing.CheckExactSize(tx.Base(), tx.World, d); err != nil {
			return nil, err
		}
	}
	out := append([]v1.ApiCallRc{apicall.Modified(describe.GroupName(g.Name), g.UUID, "RscGrp", g.Name)}, msgs...)
	out = append(out, netoptions.TLSOverrideWarnings(tx.World, in.OverrideProps, g.Name, "")...)
	if in.SelectFilter != nil {
		out = append(out, placement.UnknownPoolWarnings(tx.World, in.SelectFilter)...)
		out = append(out, warnUnreplicated(&next)...)
	}
	if in.SelectFilter != nil && in.SelectFilter.PlaceCount != nil && next.PlaceCount() > 0 {
		messages, _ := adjustGroups(tx, r, nil, &next) // they include any failure
		out = append(out, messages...)
	}
	return out, nil
}

func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n := r.Param("resource_group")
	g, ok := tx.Groups.Get(n)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.GroupName(n), "RscGrp", n)}, nil
	}
	used := 0
	for range tx.DefinitionsOf(n) {
		used++
	}
	if used > 0 {
		return nil, apierror.New(v1.FailExistsResourceDefinition, "Resource group '%s' is in use.", g.Name).
			Because("%d resource definitions belong to it", used).
			Fix("Delete them, or move them with 'resource-definition modify --resource-group'.").Ref("RscGrp", g.Name)
	}
	tx.DeleteGroup(n)
	return []v1.ApiCallRc{apicall.Deleted(describe.GroupName(g.Name), g.UUID, "RscGrp", g.Name)}, nil
}

// adjustGroups adds missing replicas to each resource definition of the groups, and reports whether all have
// enough now.
func adjustGroups(
	tx *model.Tx, r *route.Request, override *v1.AutoSelectFilter, groups ...*model.Group,
) (out []v1.ApiCallRc, complete bool) {
	var defs []*model.Definition
	for _, g := range groups {
		for d := range tx.DefinitionsOf(g.Name) {
			if d.Deleting == nil {
				defs = append(defs, d)
			}
		}
	}
	complete = true
	for _, d := range defs {
		messages, ok := placement.Adjust(tx, &r.Placements, d.Name, override)
		out, complete = append(out, messages...), complete && ok
		redundancy.RecordRequest(tx, d.Name, 0)
	}
	return out, complete
}

// adjustWithSummary adjusts the groups. The response starts with success only if no replicas remain missing.
func adjustWithSummary(
	tx *model.Tx, r *route.Request, in *v1.ResourceGroupAdjust, success string, groups ...*model.Group,
) []v1.ApiCallRc {
	messages, complete := adjustGroups(tx, r, in.SelectFilter, groups...)
	summary := apicall.Info(v1.Modified, success)
	if !complete {
		summary = apicall.Info(v1.WarnInvalidConfig, "Some resources still have too few replicas.")
	}
	return append([]v1.ApiCallRc{summary}, messages...)
}

func adjust(tx *model.Tx, r *route.Request, in *v1.ResourceGroupAdjust) ([]v1.ApiCallRc, error) {
	g, err := Find(tx.World, r.Param("resource_group"))
	if err != nil {
		return nil, err
	}
	return adjustWithSummary(tx, r, in, "Resource group '"+g.Name+"' adjusted.", g), nil
}

func adjustAll(tx *model.Tx, r *route.Request, in *v1.ResourceGroupAdjust) ([]v1.ApiCallRc, error) {
	return adjustWithSummary(tx, r, in, "All resource groups adjusted.", slices.Collect(tx.Groups.All)...), nil
}
