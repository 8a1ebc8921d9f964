package snapshot

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func routes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/view/snapshots", listAll, route.Spec{
			Access: authz.Readers, Query: "nodes resources offset limit",
			Summary: "List the snapshots of all resources.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/snapshots", list, route.Spec{
			Name: "Snapshot.List", Access: authz.Readers, Query: "offset limit",
			Summary: "List the snapshots of a resource.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/snapshots/{snapshot}", get, route.Spec{
			Name: "Snapshot.Get", Access: authz.Readers,
			Summary: "Get a snapshot.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/snapshots", create, route.Spec{
			Name: "Snapshot.Create", Access: authz.Tenants, Status: 201, Mask: v1.MaskSnapshot | v1.MaskCreate,
			Summary: "Take a snapshot.",
		}),
		route.Write("POST /v1/actions/snapshot/multi", createMulti, route.Spec{
			Name: "Snapshot.CreateMulti", Access: authz.Tenants, Status: 201,
			Mask:    v1.MaskSnapshot | v1.MaskCreate,
			Summary: "Take snapshots of several resources at the same point in time.",
		}),
		route.Write("PUT /v1/resource-definitions/{resource}/snapshots/{snapshot}", modify, route.Spec{
			Name: "Snapshot.Modify", Access: authz.Tenants, Mask: v1.MaskSnapshot | v1.MaskModify,
			Summary: "Change the properties of a snapshot.",
		}),
		route.Command("DELETE /v1/resource-definitions/{resource}/snapshots/{snapshot}", remove, route.Spec{
			Access: authz.Tenants, Mask: v1.MaskSnapshot | v1.MaskDelete, Query: "nodes",
			Summary: "Delete a snapshot.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/snapshot-restore-volume-definition/{snapshot}",
			restoreVolumes, route.Spec{
				Name: "Snapshot.RestoreVolumeDefinition", Access: authz.Tenants,
				Mask:    v1.MaskVolumeDefinition | v1.MaskCreate,
				Summary: "Copy the volume definitions of a snapshot to another resource definition.",
			}),
		route.Write("POST /v1/resource-definitions/{resource}/snapshot-restore-resource/{snapshot}",
			restoreResource, route.Spec{
				Name: "Snapshot.RestoreResource", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskCreate,
				Summary: "Restore a snapshot into another resource definition.",
			}),
		route.Write("POST /v1/resource-definitions/{resource}/snapshot-rollback/{snapshot}", rollBack, route.Spec{
			Name: "Snapshot.Rollback", Access: authz.Tenants, Mask: v1.MaskSnapshot | v1.MaskModify,
			BodyOptional: true,
			Summary:      "Roll a resource back to a snapshot.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/clone", clone, route.Spec{
			Access: authz.Tenants, Status: 201, Mask: v1.MaskResourceDefinition | v1.MaskCreate,
			WrapSuccess: cloneResponse, Failure: "ResourceDefinitionCloneStarted",
			Response: "ResourceDefinitionCloneStarted",
			Summary:  "Start to clone a resource.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/clone/{clone}", cloneStatus, route.Spec{
			Name: "ResourceDefinition.CloneStatus", Access: authz.Readers,
			Summary: "Get the state of a clone.",
		}),
	}
}

func listAll(w *model.World, r *route.Request) ([]v1.Snapshot, error) {
	nodes, names := route.NameFilter(r, "nodes"), route.NameFilter(r, "resources")
	out := []v1.Snapshot{}
	for s := range w.Snapshots.All {
		onNode := len(nodes) == 0 || slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool {
			return nodes.Has(n.Node)
		})
		if onNode && names.Has(s.Definition) && !s.ForScrub {
			out = append(out, render.Snapshot(w, s))
		}
	}
	return route.Page(r, out), nil
}

func list(w *model.World, r *route.Request) ([]v1.Snapshot, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	out := []v1.Snapshot{}
	for s := range w.UserSnapshots(d.Name) {
		out = append(out, render.Snapshot(w, s))
	}
	return route.Page(r, out), nil
}

func get(w *model.World, r *route.Request) (v1.Snapshot, error) {
	s, err := find(w, r, v1.FailNotFoundSnapshot)
	if err != nil {
		return v1.Snapshot{}, err
	}
	return render.Snapshot(w, s), nil
}

func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	rcs, err := markDeleted(tx, r)
	if err != nil {
		return nil, err
	}
	if r.Bool("delete_empty_resource_definition", false) {
		rcs = append(rcs, definition.RemoveIfEmpty(tx, r.Param("resource"))...)
	}
	return rcs, nil
}

// markDeleted marks a snapshot for deletion on all nodes or on the requested nodes. A node is removed from the
// snapshot when its satellite reports the deletion, and the snapshot is removed with its last node.
func markDeleted(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	rd, name := r.Param("resource"), r.Param("snapshot")
	s, ok := tx.Snapshots.Get(rd, name)
	if !ok {
		return []v1.ApiCallRc{
			apicall.NothingToDelete(describe.SnapshotName(rd, name), "RscDfn", rd, "Snapshot", name),
		}, nil
	}
	var nodes []string
	var out []v1.ApiCallRc
	if requested := r.List("nodes"); len(requested) > 0 {
		for _, n := range requested {
			if part, has := s.OnNode(n); has {
				nodes = append(nodes, part.Node)
				continue
			}
			out = append(out, apicall.NothingToDelete(describe.SnapshotName(s.Definition, s.Name, n), "RscDfn",
				s.Definition,
				"Snapshot", s.Name, "Node", n))
		}
	} else {
		for _, n := range s.Nodes {
			nodes = append(nodes, n.Node)
		}
	}
	if len(nodes) == 0 {
		return out, nil
	}
	rc, err := removeFrom(tx, s, nodes)
	if err != nil {
		return nil, err
	}
	return append([]v1.ApiCallRc{rc}, out...), nil
}

// Remove marks a snapshot for deletion on all of its nodes, unless it is still needed.
func Remove(tx *model.Tx, s *model.SnapshotDefinition) (v1.ApiCallRc, error) {
	var nodes []string
	for _, n := range s.Nodes {
		nodes = append(nodes, n.Node)
	}
	return removeFrom(tx, s, nodes)
}

func removeFrom(tx *model.Tx, s *model.SnapshotDefinition, nodes []string) (v1.ApiCallRc, error) {
	if err := checkDeletable(tx.World, s, nodes); err != nil {
		return v1.ApiCallRc{}, err
	}
	snapshotting.Delete(tx, s, nodes...)
	return apicall.Deleted(describe.SnapshotName(s.Definition, s.Name, nodes...), s.UUID, "RscDfn", s.Definition,
		"Snapshot", s.Name), nil
}

// checkDeletable returns an error if the snapshot is still needed on any of the nodes.
func checkDeletable(w *model.World, s *model.SnapshotDefinition, nodes []string) error {
	if s.Group != "" {
		return apierror.New(v1.FailInUse, "Cannot delete snapshot '%s' of resource '%s'.", s.Name, s.Definition).
			Because("it is still being taken").
			Fix("Repeat the command when 'snapshot list -r %s' shows it as Successful.", s.Definition).
			Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name)
	}
	for _, n := range nodes {
		if to, inProgress := restoring.ReplicaInProgress(w, s, n); inProgress {
			return apierror.New(v1.FailInUse, "Cannot delete snapshot '%s' of resource '%s'.", s.Name, s.Definition).
				Because("resource '%s' is being restored from it on node '%s'", to.Definition, to.Node).
				Fix("Wait until the restore has finished (see 'resource list -r %s') and repeat the "+
					"command, or delete that resource first.",
					to.Definition).
				Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name).Ref("Node", n)
		}
	}
	if t := snapshotting.TransferUsing(w, s); t != nil && t.Kind == model.TransferMove {
		return apierror.New(v1.FailInUse, "Cannot delete snapshot '%s' of resource '%s'.", s.Name, s.Definition).
			Because("it is being moved off node '%s'", t.PreferredNode).
			Fix("Wait for that, or run 'operation cancel %s'.", t.Operation).
			Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name)
	} else if t != nil {
		return apierror.New(v1.FailInUse, "Cannot delete snapshot '%s' of resource '%s'.", s.Name, s.Definition).
			Because("a %s with remote '%s' needs it", route.TransferKindName(t.Kind), t.Remote).
			Fix("Repeat the command when 'backup list %s' shows that it has finished, "+
				"or abort it with 'backup abort %s %s'.", t.Remote, t.Remote, s.Definition).
			Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name)
	}
	if rollback.IsSnapshotNeeded(w, s) {
		return apierror.New(v1.FailInUse, "Cannot delete snapshot '%s' of resource '%s'.", s.Name, s.Definition).
			Because("a running rollback of the resource needs it").
			Fix("Repeat the command when 'resource list -r %s' shows the resource as created.", s.Definition).
			Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name)
	}
	return nil
}
