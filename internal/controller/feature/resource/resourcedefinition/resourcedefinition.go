// Package resourcedefinition implements the endpoints for resource definitions and their volume definitions.
package resourcedefinition

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Routes returns the resource definition and volume definition endpoints.
func Routes() []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/resource-definitions", list, route.Spec{
			Access: authz.Readers, Query: "resource_definitions with_volume_definitions props offset limit",
			Summary: "List resource definitions.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}", get, route.Spec{
			Name: "ResourceDefinition.Get", Access: authz.Readers,
			Summary: "Get a resource definition.",
		}),
		route.Write("POST /v1/resource-definitions", create, route.Spec{
			Name: "ResourceDefinition.Create", Access: authz.Tenants, Status: 201,
			Mask:    v1.MaskResourceDefinition | v1.MaskCreate,
			Summary: "Create a resource definition.",
		}),
		route.Write("PUT /v1/resource-definitions/{resource}", modify, route.Spec{
			Name: "ResourceDefinition.Modify", Access: authz.Tenants,
			Mask:    v1.MaskResourceDefinition | v1.MaskModify,
			Summary: "Change a resource definition.",
		}),
		route.Command("DELETE /v1/resource-definitions/{resource}", remove, route.Spec{
			Name: "ResourceDefinition.Delete", Access: authz.Tenants,
			Mask:    v1.MaskResourceDefinition | v1.MaskDelete,
			Summary: "Delete a resource definition, with its replicas and their data.",
		}),
		route.Write("POST /v1/resource-definitions/{resource}/prepare-deletion", prepareDeletion, route.Spec{
			Name: "ResourceDefinition.PrepareDeletion", Access: authz.Tenants,
			Mask: v1.MaskResourceDefinition | v1.MaskDelete, Prepares: removeWithoutSnapshots,
			Summary: "Delete all snapshots of a resource, provided that the resource can be deleted afterwards.",
		}),
		route.Read("GET /v1/resource-definitions/{resource}/sync-status", syncStatus, route.Spec{
			Name: "ResourceDefinition.SyncStatus", Access: authz.Readers,
			Summary: "Get whether all replicas are in sync.",
		}),
		route.Read("GET /v1/resource-definitions/properties/info",
			route.PropertyInfoReader(prop.ResourceDefinition), route.Spec{
				Name: "ResourceDefinition.PropertiesInfo", Access: authz.Readers,
				Summary: "Describe the properties of resource definitions.",
			}),
	}, volumeRoutes())
}

func list(w *model.World, r *route.Request) (route.Stream[v1.ResourceDefinition], error) {
	filter := route.NameFilter(r, "resource_definitions")
	withVolumes := r.Bool("with_volume_definitions", false)
	offset, limit := route.PageOf(r)
	matching := func(yield func(*model.Definition) bool) {
		for d := range w.Definitions.All {
			if filter.Has(d.Name) && route.HasProps(r, d.Props) && !yield(d) {
				return
			}
		}
	}
	return func(yield func(v1.ResourceDefinition) bool) {
		for d := range route.PageSeq(matching, offset, limit) {
			if !yield(render.Definition(w, d, withVolumes)) {
				return
			}
		}
	}, nil
}

func get(w *model.World, r *route.Request) (v1.ResourceDefinition, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return v1.ResourceDefinition{}, err
	}
	return render.Definition(w, d, false), nil
}

func create(tx *model.Tx, _ *route.Request, in *v1.ResourceDefinitionCreate) ([]v1.ApiCallRc, error) {
	if in.ResourceDefinition == nil {
		return nil, apierror.New(v1.FailInvalidRequest, "The resource definition is missing.").
			Because("field 'resource_definition' is required").Fix(`Send {"resource_definition":{"name":"…"}}.`)
	}
	rd := in.ResourceDefinition
	spec := definition.Spec{Name: rd.Name, ExternalName: rd.ExternalName, Group: rd.ResourceGroupName, Props: rd.Props,
		Secret: in.DRBDSecret, Transport: in.DRBDTransportType}
	for _, l := range rd.LayerData {
		spec.Stack = append(spec.Stack, l.Type)
	}
	if in.DRBDPeerSlots != nil {
		spec.PeerSlots = int(*in.DRBDPeerSlots)
	}
	if in.DRBDPort != nil {
		if f := name.CheckPort(int(*in.DRBDPort)); f != nil {
			return nil, f
		}
		spec.Port = int(*in.DRBDPort)
	}
	d, warnings, err := definition.Create(tx, spec)
	if err != nil {
		return nil, err
	}
	return append([]v1.ApiCallRc{
		apicall.Created(describe.DefinitionName(d.Name), d.UUID, "RscDfn", d.Name, "RscGrp", d.Group),
	}, warnings...), nil
}

func modify(tx *model.Tx, r *route.Request, in *v1.ResourceDefinitionModify) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	next := *d
	props, msgs, err := apicall.ModifyProps(prop.ResourceDefinition, d.Props, in.OverrideProps, in.DeleteProps,
		in.DeleteNamespaces)
	if err != nil {
		return nil, err
	}
	if err := replica.CheckVerify(tx.World, d, in.OverrideProps); err != nil {
		return nil, err
	}
	next.Props = props
	if err := modifyGroup(tx, &next, in.ResourceGroup); err != nil {
		return nil, err
	}
	if err := modifyLayers(tx, &next, in); err != nil {
		return nil, err
	}
	tx.PutDefinition(&next)
	if err := netoptions.CheckDefinition(tx.Base(), tx.World, d.Name); err != nil {
		return nil, err
	}
	if err := mixing.CheckExactSize(tx.Base(), tx.World, &next); err != nil {
		return nil, err
	}
	// Clients expect the result of the modification in the second entry.
	out := append(msgs, apicall.Modified(describe.DefinitionName(d.Name), d.UUID, "RscDfn", d.Name))
	out = append(out, netoptions.TLSOverrideWarnings(tx.World, in.OverrideProps, "", d.Name)...)
	out = append(out, netoptions.MigrationWarnings(tx.World, in.OverrideProps, d.Name)...)
	if in.ReplicaCount != nil {
		placed, err := redundancy.SetCount(tx, &r.Placements, d.Name, int(*in.ReplicaCount))
		if err != nil {
			return nil, err
		}
		out = append(out, placed...)
		awaitNewDisks(tx.World, r, d.Name)
	}
	out = append(out, adjustToNewGroup(tx, r, d, &next)...)
	switch pool := next.Props[model.KeyPool]; {
	case pool != "" && pool != d.Props[model.KeyPool]:
		out = append(out, redundancy.Follow(tx, d.Name, "", pool)...)
	case next.Group != d.Group:
		out = append(out, redundancy.Follow(tx, d.Name, "", "")...)
	}
	return out, nil
}

// adjustToNewGroup adds the replicas that a resource definition is missing after it has moved to another
// resource group. A definition without diskful replicas is left unplaced.
func adjustToNewGroup(tx *model.Tx, r *route.Request, old, d *model.Definition) []v1.ApiCallRc {
	g, ok := tx.Groups.Get(d.Group)
	moved := ok && model.Key(old.Group) != model.Key(d.Group)
	if !moved || g.PlaceCount() < 1 || d.Deleting != nil {
		return nil
	}
	for res := range tx.Resources.Under(d.Name) {
		if res.Diskless == model.Diskful && res.Deleting == nil {
			messages, _ := placement.Adjust(tx, &r.Placements, d.Name, nil) // they include any failure
			return messages
		}
	}
	return nil
}

func modifyGroup(tx *model.Tx, d *model.Definition, group string) error {
	if group == "" {
		return nil
	}
	g, ok := tx.Groups.Get(group)
	if !ok {
		return apicall.NotFound(v1.FailNotFoundResourceGroup, describe.GroupName(group), "RscGrp", group)
	}
	d.Group = g.Name
	return nil
}

func modifyLayers(tx *model.Tx, d *model.Definition, in *v1.ResourceDefinitionModify) error {
	if in.DRBDPeerSlots != nil {
		if f := name.CheckPeerSlots(int(*in.DRBDPeerSlots)); f != nil {
			return f
		}
		d.DRBD.PeerSlots = int(*in.DRBDPeerSlots)
	}
	if in.DRBDPort != nil {
		if err := drbdalloc.SetPort(tx, d, int(*in.DRBDPort)); err != nil {
			return err
		}
		d.DRBD.Port = int(*in.DRBDPort)
	}
	if in.LayerStack == nil {
		return nil
	}
	for range tx.Resources.Under(d.Name) {
		return apierror.New(v1.FailInvalidLayerStack, "The layer stack of '%s' cannot be changed.", d.Name).
			Because("it already has resources").
			Fix("Change it before the first resource is placed, or delete the resources.")
	}
	stack, _, err := definition.CheckStack(in.LayerStack)
	if err != nil {
		return err
	}
	d.Stack = stack
	return nil
}

// cloneOf returns the resource definition that is being cloned from a snapshot, or nil.
func cloneOf(w *model.World, s *model.SnapshotDefinition) *model.Definition {
	for d := range w.Definitions.All {
		if d.Clone != nil && model.Key(d.Clone.Source, d.Clone.Snapshot) == model.Key(s.Definition, s.Name) {
			return d
		}
	}
	return nil
}

func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	for res := range tx.Resources.Under(r.Param("resource")) {
		if res.Deleting != nil {
			r.AwaitReplicas = append(r.AwaitReplicas, [2]string{res.Definition, res.Node})
		}
	}
	return Remove(tx, r.Param("resource"))
}

// Remove marks a resource definition and its replicas for deletion. Each replica is removed when its
// satellite reports the deletion, and the definition is removed with the last replica.
func Remove(tx *model.Tx, n string) ([]v1.ApiCallRc, error) {
	d, ok := tx.Definitions.Get(n)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.DefinitionName(n), "RscDfn", n)}, nil
	}
	if t, ok := tx.TargetOf(d.Name); ok && t.Deleting == nil {
		// Otherwise the gateway target would export, and later delete, the next resource with this name.
		return nil, apierror.New(v1.FailInUse, "Resource definition '%s' belongs to a gateway target.", d.Name).
			Because("it holds the data of the %s target '%s'", t.Kind, t.ID).
			Fix("Delete the target with 'holdfast gateway'.").Ref("RscDfn", d.Name)
	}
	for s := range tx.UserSnapshots(d.Name) {
		f := apierror.New(v1.FailExistsSnapshotDefinition, "Resource definition '%s' has snapshots.",
			d.Name).Ref("RscDfn", d.Name).Ref("Snapshot", s.Name)
		if s.Deleting != nil {
			return nil, f.Because("snapshot '%s' is still being deleted", s.Name).
				Fix("'holdfast explain resource %s' shows what it is waiting for.", d.Name)
		}
		if c := cloneOf(tx.World, s); c != nil {
			return nil, f.Because("resource '%s' is being cloned from it", c.Name).
				Fix("Repeat the command when the clone is complete, or delete that resource first.")
		}
		return nil, f.Because("snapshot '%s' exists", s.Name).
			Fix("Delete it with its snapshots: 'holdfast volume delete %s --with-snapshots'. "+
				"The trash does not keep them.", d.Name)
	}
	now := tx.Now
	for _, res := range slices.Collect(tx.Resources.Under(d.Name)) {
		if isInUseOnline(tx.World, res) {
			return nil, apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", d.Name, res.Node).
				Because("its device is open").
				Fix("Unmount it or stop the application that uses it.").Ref("RscDfn", d.Name).Ref("Node", res.Node)
		}
		if res.Deleting == nil {
			next := *res
			next.Deleting = &now
			tx.PutResource(&next)
		} else {
			replica.RetryDeletion(tx, res)
		}
	}
	next := *d
	if next.Deleting == nil {
		next.Deleting = &now
	}
	if d.Rollback != nil {
		// Its snapshots are deleted, so the rollback has taken effect and only waits for offline nodes.
		next.Rollback = nil
		operation.End(tx, d.Rollback.Operation, nil)
	}
	tx.PutDefinition(&next)
	trash.Keep(tx, d.Name)
	return []v1.ApiCallRc{apicall.Deleted(describe.DefinitionName(d.Name), d.UUID, "RscDfn", d.Name)}, nil
}

func syncStatus(w *model.World, r *route.Request) (v1.ResourceDefinitionSyncStatus, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return v1.ResourceDefinitionSyncStatus{}, err
	}
	synced := health.Of(w, d).IsSynced()
	for res := range w.Resources.Under(d.Name) {
		if st, ok := w.ResourceStatus.Get(d.Name, res.Node); !ok || st.Progress != model.ProgressReady {
			synced = false
		}
	}
	return v1.ResourceDefinitionSyncStatus{SyncedOnAll: synced}, nil
}

// isInUseOnline reports whether a replica is in use according to a node that is online.
func isInUseOnline(w *model.World, res *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(res.Definition, res.Node)
	inUse := ok && st.InUse != nil && *st.InUse
	return inUse && w.Online(res.Node)
}

// awaitNewDisks makes a request wait for the disks that are being added, even if an earlier request has added them.
func awaitNewDisks(w *model.World, r *route.Request, definition string) {
	for res := range w.Resources.Under(definition) {
		if res.Deleting == nil && !res.Inactive && (replica.IsAddingDisk(res) || membership.IsJoining(res)) {
			r.AwaitReplicas = append(r.AwaitReplicas, [2]string{res.Definition, res.Node})
		}
	}
}
