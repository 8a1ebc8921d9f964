package resource

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func routes() []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/resource-definitions/{resource}/resources", list, route.Spec{
			Name: "Resource.List", Access: authz.Readers, Query: "offset limit",
			Summary: "List the replicas of a resource.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/resources/{node}", get, route.Spec{
			Name: "Resource.Get", Access: authz.Readers,
			Summary: "Get a replica.",
		}),
		recordingCount(route.Write("POST /v1/resource-definitions/{resource}/resources", createMany, route.Spec{
			Name: "Resource.Create", Access: authz.Tenants, Status: 201, Mask: v1.MaskResource | v1.MaskCreate,
			Summary: "Create replicas on the given nodes.",
		})),
		recordingCount(route.Write("POST /v1/resource-definitions/{resource}/resources/{node}", createOne, route.Spec{
			Name: "Resource.CreateOn", Access: authz.Tenants, Status: 201, Mask: v1.MaskResource | v1.MaskCreate,
			BodyOptional: true,
			Summary:      "Create a replica on a node.",
		})),
		route.Write("PUT /v1/resource-definitions/{resource}/resources/{node}", modify, route.Spec{
			Name: "Resource.Modify", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
			Summary: "Change the properties of a replica.",
		}),
		recordingCount(route.Command("DELETE /v1/resource-definitions/{resource}/resources/{node}", remove, route.Spec{
			Name: "Resource.Delete", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskDelete,
			Query:   "keep_tiebreaker",
			Summary: "Delete a replica.",
		})),
		recordingCount(route.Write("POST /v1/resource-definitions/{resource}/resources/{node}/make-available",
			makeAvailableForMigration, route.Spec{
				Name: "Resource.MakeAvailable", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				BodyOptional: true, ShouldDelay: awaitsResync,
				Summary: "Make a resource usable on a node.",
			})),
		route.Command("POST /v1/resource-definitions/{resource}/resources/{node}/unmake-available",
			unmakeAvailable, route.Spec{
				Name: "Resource.UnmakeAvailable", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "End a live migration, and delete the node's replica if it is diskless.",
			}),
		route.Command("DELETE /v1/resource-definitions/{resource}/resources", truncate, route.Spec{
			Name: "ResourceDefinition.Truncate", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskDelete,
			Summary: "Delete all replicas of a resource, but not its snapshots.",
		}),
		route.Command("POST /v1/resource-definitions/{resource}/resources/{node}/activate", activate, route.Spec{
			Name: "Resource.Activate", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
			Summary: "Activate a replica.", ShouldDelay: awaitsResync,
		}),
		route.Command("POST /v1/resource-definitions/{resource}/resources/{node}/deactivate", deactivate, route.Spec{
			Name: "Resource.Deactivate", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
			Summary: "Deactivate a replica, keeping its data.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/autoplace", autoplace, route.Spec{
			Name: "Resource.Autoplace", Access: authz.Tenants, Status: 201,
			Mask: v1.MaskResource | v1.MaskCreate, BodyOptional: true,
			Summary: "Add replicas on nodes that the placer selects.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/resources/properties/info",
			route.PropertyInfoReader(prop.Resource), route.Spec{
				Name: "Resource.PropertiesInfo", Access: authz.Readers,
				Summary: "Describe the properties of replicas.",
			}),
	}, volumeRoutes(), toggleRoutes())
}

func list(w *model.World, r *route.Request) ([]v1.Resource, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	out := []v1.Resource{}
	for res := range w.Resources.Under(d.Name) {
		out = append(out, render.Resource(w, res))
	}
	return route.Page(r, out), nil
}

func find(w *model.World, r *route.Request) (*model.Definition, *model.Resource, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return nil, nil, err
	}
	n := r.Param("node")
	if res, ok := w.Resources.Get(d.Name, n); ok {
		return d, res, nil
	}
	return nil, nil, apicall.NotFound(v1.FailNotFoundResource, describe.ResourceName(d.Name, n), "RscDfn",
		d.Name, "Node", n)
}

func get(w *model.World, r *route.Request) (v1.Resource, error) {
	_, res, err := find(w, r)
	if err != nil {
		return v1.Resource{}, err
	}
	return render.Resource(w, res), nil
}

func createMany(tx *model.Tx, r *route.Request, body *[]v1.ResourceCreate) ([]v1.ApiCallRc, error) {
	in := *body
	if len(in) == 0 {
		return nil, apierror.New(v1.FailInvalidRequest, "The request specifies no resource.").
			Because("the body is an empty list").Fix(`Send [{"resource":{"node_name":"…"}}].`)
	}
	if len(replica.Replicas(tx.World, r.Param("resource"))) == 0 {
		in = onlineFirst(tx.World, in)
	}
	var out []v1.ApiCallRc
	for _, c := range in {
		node := ""
		if c.Resource != nil {
			node = c.Resource.NodeName
		}
		rcs, err := create(tx, r, node, c)
		if err != nil {
			return nil, err
		}
		out = append(out, rcs...)
	}
	return out, nil
}

// onlineFirst moves the replicas on offline nodes to the end. The first disk of a new volume provides its initial data,
// for which the others may have to wait.
func onlineFirst(w *model.World, in []v1.ResourceCreate) []v1.ResourceCreate {
	var online, others []v1.ResourceCreate
	for _, c := range in {
		if c.Resource != nil && w.Online(c.Resource.NodeName) {
			online = append(online, c)
		} else {
			others = append(others, c)
		}
	}
	return append(online, others...)
}

func createOne(tx *model.Tx, r *route.Request, in *v1.ResourceCreate) ([]v1.ApiCallRc, error) {
	return create(tx, r, r.Param("node"), *in)
}

func create(tx *model.Tx, r *route.Request, node string, in v1.ResourceCreate) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	if node == "" {
		return nil, apierror.New(v1.FailInvalidNodeName, "The request specifies no node.").
			Because("field 'resource.node_name' is missing").Fix("Specify the node on which to create the resource.")
	}
	requested, warnings, err := definition.CheckStack(in.LayerList)
	if err != nil {
		return nil, err
	}
	spec := replica.Spec{Definition: d.Name, Node: node, Stack: replica.Stack(tx.World, d, requested)}
	spec.Inactive = in.Active != nil && !*in.Active
	if spec.DRBD, err = drbdRequest(&in, spec.Stack); err != nil {
		return nil, err
	}
	if in.Resource != nil {
		spec.Inactive = spec.Inactive || definition.HasFlag(in.Resource.Flags, "INACTIVE")
		spec.EBSInitiator = definition.HasFlag(in.Resource.Flags, "EBS_INITIATOR")
		if spec.Diskless, err = ParseDisklessFlags(in.Resource.Flags, spec.Stack); err != nil {
			return nil, err
		}
		if spec.Props, _, err = apicall.ModifyProps(prop.Resource, nil, in.Resource.Props, nil, nil); err != nil {
			return nil, err
		}
	}
	layersGiven := len(requested)+len(d.Stack) > 0
	applyStorageServiceDefaults(tx.World, &spec, layersGiven)
	if in.DRBDClient && spec.Diskless == model.Diskful {
		spec.Diskless = model.DRBDDiskless
	}
	warnings = append(warnings, unusedPoolWarning(tx.World, spec)...)
	rcs, err := addOrConvert(tx, d, spec, requested)
	return append(rcs, warnings...), err
}

// addOrConvert creates a replica, or makes the one that the node has match the request.
func addOrConvert(tx *model.Tx, d *model.Definition, spec replica.Spec, layers []v1.LayerType) ([]v1.ApiCallRc, error) {
	if rcs, handled, err := convertExisting(tx, d, spec, layers); handled {
		return rcs, err
	}
	old, existed := tx.Resources.Get(d.Name, spec.Node)
	rcs, err := placement.AddManually(tx, d, spec)
	if err == nil && existed && old.Deleting != nil {
		var converted []v1.ApiCallRc
		converted, err = applyToUndeleted(tx, spec, layers)
		rcs = append(rcs, converted...)
	}
	if err != nil {
		return nil, err
	}
	return rcs, nil
}

// unusedPoolWarning warns if the request for a diskless replica names a pool that its node does not have. The name
// is needed only when the replica gets a disk.
func unusedPoolWarning(w *model.World, spec replica.Spec) []v1.ApiCallRc {
	pool := spec.Props[replica.KeyPool]
	if _, exists := w.Pools.Get(spec.Node, pool); exists || pool == "" || spec.Diskless == model.Diskful {
		return nil
	}
	return []v1.ApiCallRc{{
		RetCode:    v1.WarnNoEffect,
		Message:    "Storage pool '" + pool + "' is not used.",
		Cause:      "The replica is diskless, and node '" + spec.Node + "' has no such pool.",
		Correction: "Omit the storage pool.",
	}}
}

// ParseDisklessFlags converts the current and the legacy flags that clients send to a DisklessKind.
func ParseDisklessFlags(flags []string, stack []v1.LayerType) (model.DisklessKind, error) {
	out := model.Diskful
	for _, f := range flags {
		switch strings.ToUpper(f) {
		case "DISKLESS":
			if out == model.Diskful && model.HasLayer(stack, v1.LayerTypeDrbd) {
				out = model.DRBDDiskless
			} else if out == model.Diskful && model.HasLayer(stack, v1.LayerTypeNvme) {
				out = model.NVMeInitiator
			} else if out == model.Diskful {
				return out, disklessUnsupportedError()
			}
		case "DRBD_DISKLESS":
			if !model.HasLayer(stack, v1.LayerTypeDrbd) {
				return out, disklessUnsupportedError()
			}
			out = model.DRBDDiskless
		case "TIE_BREAKER":
			if !model.HasLayer(stack, v1.LayerTypeDrbd) {
				return out, flagNeedsLayerError(f, v1.LayerTypeDrbd)
			}
			out = model.Tiebreaker
		case "NVME_INITIATOR":
			if !model.HasLayer(stack, v1.LayerTypeNvme) {
				return out, flagNeedsLayerError(f, v1.LayerTypeNvme)
			}
			out = model.NVMeInitiator
		case "INACTIVE", "EBS_INITIATOR": // valid, but no kind of diskless replica
		default:
			return out, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid flag for a new resource.", f).
				Because("field 'resource.flags' has an unknown value").
				Fix("Use DISKLESS, DRBD_DISKLESS or NVME_INITIATOR, or omit the field.")
		}
	}
	return out, nil
}

func flagNeedsLayerError(flag string, layer v1.LayerType) *apierror.Error {
	return apierror.New(v1.FailInvalidLayerStack, "Cannot create a resource with the flag %s.", flag).
		Because("its layer stack does not contain %s", layer).
		Fix("Use a stack with %s, or remove the flag from field 'resource.flags'.", layer)
}

func disklessUnsupportedError() *apierror.Error {
	return apierror.New(v1.FailInvalidLayerStack, "Cannot create a diskless resource.").
		Because("its layer stack has no layer that accesses the data over the network").
		Fix("Use a stack with DRBD or NVME, or create a diskful resource.")
}

func modify(tx *model.Tx, r *route.Request, in *v1.ResourceModify) ([]v1.ApiCallRc, error) {
	d, res, err := find(tx.World, r)
	if err != nil {
		return nil, err
	}
	props, msgs, err := apicall.ModifyProps(prop.Resource, res.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	next := *res
	next.Props = props
	tx.PutResource(&next)
	if in.DRBDClient != nil {
		if err := modifyClient(tx, d, &next, *in.DRBDClient); err != nil {
			return nil, err
		}
	}
	msgs = append(msgs, apicall.Modified(describe.ResourceName(d.Name, res.Node), res.UUID, "RscDfn", d.Name, "Node",
		res.Node))
	if pool := props[model.KeyPool]; pool != "" && pool != res.Props[model.KeyPool] {
		msgs = append(msgs, redundancy.Follow(tx, d.Name, res.Node, pool)...)
	}
	return msgs, nil
}

// remove marks a replica for deletion. The record is removed when its satellite reports that the replica is
// deleted.
func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		if f, ok := apierror.As(err); ok && f.Code == v1.FailNotFoundResourceDefinition {
			return []v1.ApiCallRc{
				apicall.NothingToDelete(describe.ResourceName(r.Param("resource"), r.Param("node")), "RscDfn",
					r.Param("resource")),
			}, nil
		}
		return nil, err
	}
	wasAwaited, err := rollback.Release(tx, d, r.Param("node"))
	if err != nil {
		return nil, err
	}
	d, _ = tx.Definitions.Get(d.Name)
	res, ok := tx.Resources.Get(d.Name, r.Param("node"))
	if !ok && wasAwaited {
		return []v1.ApiCallRc{apicall.Info(v1.Deleted, "The rollback no longer creates the "+
			describe.ResourceName(d.Name, r.Param("node"))+".")}, nil
	}
	if !ok {
		return []v1.ApiCallRc{
			apicall.NothingToDelete(describe.ResourceName(d.Name, r.Param("node")), "RscDfn", d.Name, "Node",
				r.Param("node")),
		}, nil
	}
	if err := checkDeletable(tx.World, res); err != nil {
		return nil, err
	}
	if err := checkLastDisk(tx, d, res); err != nil {
		return nil, err
	}
	if err := checkNVMeTarget(tx.World, res); err != nil {
		return nil, err
	}
	if !replica.MayBePrimary(tx.World, res) {
		tx.EndLiveMigration(d.Name, res.Node) // the record of an offline node is removed only when it returns
	}
	out, keptAsTiebreaker := applyTiebreakerChoice(tx, d, res, r.Bool("keep_tiebreaker", false))
	if keptAsTiebreaker {
		return out, nil
	}
	if res.Deleting == nil {
		now := tx.Now
		next := *res
		next.Deleting = &now
		tx.PutResource(&next)
	} else {
		replica.RetryDeletion(tx, res)
		r.AwaitReplicas = append(r.AwaitReplicas, [2]string{d.Name, res.Node})
	}
	trash.Keep(tx, d.Name)
	return append([]v1.ApiCallRc{
		apicall.Deleted(describe.ResourceName(d.Name, res.Node), res.UUID, "RscDfn", d.Name, "Node", res.Node),
	}, out...), nil
}

func inUseError(res *model.Resource) error {
	return apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", res.Definition, res.Node).
		Because("its device is open").Fix("Unmount it or stop the application that uses it.").
		Ref("RscDfn", res.Definition).Ref("Node", res.Node)
}

// checkDeletable rejects the deletion of a replica that an application or a snapshot depends on.
func checkDeletable(w *model.World, res *model.Resource) error {
	if replica.IsInUse(w, res) {
		return inUseError(res)
	}
	if s := snapshotting.SnapshotBlockingDeletion(w, res); s != nil {
		return apierror.New(v1.FailExistsSnapshot,
			"Resource '%s' on node '%s' has snapshots and cannot be deleted.", res.Definition, res.Node).
			Because("snapshot '%s' is in a ZFS pool, where it depends on the volume, and property %s is Delete",
				s.Name, snapshotting.KeyDeleteStrategy).
			Fix("Delete it first: 'snapshot delete -n %s %s %s'. Alternatively, set %s on the resource definition to "+
				"Dynamic, which keeps the volume under another name until the snapshot is deleted.",
				res.Node, res.Definition, s.Name, snapshotting.KeyDeleteStrategy).
			Ref("RscDfn", res.Definition).Ref("Node", res.Node).Ref("Snapshot", s.Name)
	}
	return nil
}

func autoplace(tx *model.Tx, r *route.Request, in *v1.AutoPlaceRequest) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	stack, warnings, err := definition.CheckStack(in.LayerList)
	if err != nil {
		return nil, err
	}
	filter := v1.AutoSelectFilter{}
	if in.SelectFilter != nil {
		filter = *in.SelectFilter
	}
	if in.DisklessOnRemaining {
		yes := true
		filter.DisklessOnRemaining = &yes
	}
	group := replica.GroupCount(tx.World, d)
	isBelowGroup := 0 < d.ReplicaCount && d.ReplicaCount < group
	if filter.PlaceCount == nil && isBelowGroup && replica.CanReplicate(tx.World, d) {
		// Drivers place a volume in steps, the last of which asks for the rest of the group's count.
		filter.PlaceCount = new(v1.FlexInt(group))
	}
	rcs, err := placement.Autoplace(tx, &r.Placements, d.Name, &filter, stack)
	if err != nil {
		return nil, err
	}
	redundancy.RecordRequest(tx, d.Name, placement.StatedCount(&filter))
	if filter, err = placement.FilterFor(tx.World, d, &filter); err != nil {
		return nil, err
	}
	return slices.Concat(rcs, warnings, placement.UnknownPoolWarnings(tx.World, &filter)), nil
}

// recordingCount extends a route that may add or remove disks.
func recordingCount(rt route.Route) route.Route {
	write := rt.Write
	rt.Write = func(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
		rcs, err := write(tx, r)
		if err == nil {
			redundancy.RecordRequest(tx, r.Param("resource"), 0)
		}
		return rcs, err
	}
	return rt
}
