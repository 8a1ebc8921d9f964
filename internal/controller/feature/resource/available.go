package resource

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/lifecycle"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// makeAvailable makes a resource usable on a node in the cheapest way. It is idempotent.
func makeAvailable(tx *model.Tx, r *route.Request, in *v1.ResourceMakeAvailable) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	if d.Deleting != nil {
		// Canceling the deletion of a replica would block the deletion of the definition.
		return nil, apierror.New(v1.FailInUse, "Resource definition '%s' is being deleted.", d.Name).
			Because("a deletion cannot be canceled").Fix("Use another resource definition.").Ref("RscDfn", d.Name)
	}
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	requested, _, err := definition.CheckStack(in.LayerList)
	if err != nil {
		return nil, err
	}
	r.AwaitDevice = [2]string{d.Name, n.Name}
	stack := replica.Stack(tx.World, d, requested)
	if pool := sharedPool(tx.World, d, n); pool != nil {
		return activateShared(tx, d, pool)
	}
	if res, ok := tx.Resources.Get(d.Name, r.Param("node")); ok {
		reused, err := reuseReplica(tx, d, res, requested)
		if err != nil {
			return nil, err
		}
		res, _ = tx.Resources.Get(d.Name, res.Node)
		if len(in.DRBDTCPPorts) > 0 { // it warns that they are not applied
			res = applyToExisting(tx, res, replica.Spec{DRBD: drbdalloc.Request{Ports: intPorts(in.DRBDTCPPorts)}})
		}
		if rcs, handled, err := makeDisklessAvailable(tx, r, d, res, in); handled {
			return rcs, err
		}
		return reused, nil
	}
	if model.HasLayer(stack, v1.LayerTypeDrbd) && !in.Diskful && hasDiskful(tx, d.Name) {
		return replica.Add(tx, replica.Spec{
			Definition: d.Name,
			Node:       r.Param("node"),
			Stack:      stack,
			Diskless:   model.DRBDDiskless,
			DRBD:       drbdalloc.Request{Ports: intPorts(in.DRBDTCPPorts)},
		})
	}
	if !hasDiskful(tx, d.Name) {
		if err := trash.CheckAttachable(tx.World, d, n.Name); err != nil {
			return nil, err
		}
	} else if !model.HasLayer(stack, v1.LayerTypeDrbd) && !in.Diskful {
		if f := checkDataReachable(tx, d, n.Name); f != nil {
			return nil, f
		}
	}
	out, err := placement.PlaceOnNode(tx, &r.Placements, d.Name, r.Param("node"), stack)
	if f, ok := apierror.As(err); ok && f.Code == v1.FailNotEnoughNodes {
		return nil, noPoolError(f, r, d.Name, n.Name)
	}
	if err != nil {
		return nil, err
	}
	return out, drbdalloc.SetPorts(tx, d.Name, r.Param("node"), intPorts(in.DRBDTCPPorts))
}

// noPoolError rewrites the placer's error for a node without a suitable storage pool.
func noPoolError(f *apierror.Error, r *route.Request, resource, node string) error {
	// OpenNebula's driver matches this text and then falls back to a diskless replica.
	f.Message = "Autoplacer could not find diskful storage pool on node '" + node + "' for resource '" + resource + "'."
	f.Code = v1.FailNotFoundStoragePool
	return f.Because("%s", poolRejections(r, node)).
		Fix("Fix the cause, create a storage pool on the node, or make the resource available on another node.").
		WithStatus(500)
}

// checkDataReachable rejects a request for an unreplicated resource whose data is on other nodes. A new
// replica would be empty, and the client would mistake it for the existing data.
func checkDataReachable(tx *model.Tx, d *model.Definition, nodeName string) *apierror.Error {
	var dataNodes []string
	for res := range tx.Resources.Under(d.Name) {
		if res.Diskless == model.Diskful && res.Deleting == nil && len(res.Volumes) > 0 {
			dataNodes = append(dataNodes, res.Node)
		}
	}
	if len(dataNodes) == 0 {
		return nil
	}
	return apierror.New(v1.FailInvalidLayerStack, "Resource '%s' cannot be made available on node '%s'.",
		d.Name, nodeName).
		Because("its data is on %s and cannot be reached from another node without DRBD",
			strings.Join(dataNodes, ", ")).
		Fix("Use the resource on a node that has its data. To create a new, empty replica, "+
			"use 'resource create %s %s'.", nodeName, d.Name).Ref("RscDfn", d.Name).Ref("Node", nodeName)
}

// poolRejections returns the reasons why the placer rejected the storage pools of a node.
func poolRejections(r *route.Request, n string) string {
	var reasons []string
	for _, v := range r.Placements.Rows() {
		if v.NodeName == n && v.ProviderKind != v1.ProviderKindDiskless && v.Decision == placer.Rejected {
			reasons = append(reasons, "pool '"+v.StoragePool+"': "+v.Reason)
		}
	}
	if len(reasons) == 0 {
		return "the node has no storage pool for diskful resources"
	}
	return strings.Join(reasons, "; ")
}

func hasDiskful(tx *model.Tx, definition string) bool {
	for res := range tx.Resources.Under(definition) {
		if res.Diskless == model.Diskful && res.Deleting == nil {
			return true
		}
	}
	return false
}

func reuseReplica(
	tx *model.Tx, d *model.Definition, res *model.Resource, requested []v1.LayerType,
) ([]v1.ApiCallRc, error) {
	if len(requested) > 0 && !slices.Equal(requested, res.Stack) {
		return nil, apierror.New(v1.FailInvalidLayerStack,
			"Resource '%s' exists on node '%s' with a different layer stack.", d.Name, res.Node).
			Because("it has %v, but %v was requested", res.Stack, requested).Fix("Omit the layer list.")
	}
	if res.Deleting != nil {
		restored, err := replica.CancelDeletion(tx, d, res)
		if err != nil {
			return nil, err
		}
		tx.PutResource(restored)
		res = restored
	}
	if res.Inactive {
		if err := activateNow(tx, res); err != nil {
			return nil, err
		}
	}
	return []v1.ApiCallRc{{RetCode: v1.MaskSuccess, Message: "Resource already deployed as requested",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node}}}, nil
}

func activate(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return setInactive(tx, r, false)
}

func deactivate(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return setInactive(tx, r, true)
}

func setInactive(tx *model.Tx, r *route.Request, inactive bool) ([]v1.ApiCallRc, error) {
	d, res, err := find(tx.World, r)
	if err != nil {
		return nil, err
	}
	st, ok := tx.ResourceStatus.Get(d.Name, res.Node)
	inUse := ok && st.InUse != nil && *st.InUse
	if inactive && inUse {
		return nil, apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", d.Name, res.Node).
			Because("its device is open").Fix("Unmount it or stop the application that uses it.").Ref("RscDfn", d.Name).
			Ref("Node", res.Node)
	}
	if res.Inactive == inactive && !replica.IsActivationDeferred(res) {
		return []v1.ApiCallRc{
			apicall.Info(v1.InfoNoop,
				"The "+describe.ResourceName(d.Name, res.Node)+" is already in the requested state."),
		}, nil
	}
	if other := sharedpool.ActiveSibling(tx.World, res); other != nil && !inactive {
		return nil, apierror.New(v1.FailOnlyOneActiveResourcePerSharedPool,
			"Cannot activate resource '%s' on node '%s'.", d.Name, res.Node).
			Because("the same volumes are active on node '%s'", other.Node).
			Fix("Deactivate it on that node first, or use 'resource make-available'.").Ref("RscDfn", d.Name)
	}
	if inactive && replica.IsDeletionBlocked(tx.World, res) {
		return nil, apierror.New(v1.FailInUse, "Cannot deactivate resource '%s' on node '%s'.", d.Name, res.Node).
			Because("its deletion is waiting for another replica to receive its data, "+
				"and an inactive replica cannot send data").
			Fix("Restore the connection between its node and the nodes of the other replicas; "+
				"the deletion then continues automatically. 'explain resource %s' shows what it is waiting for.",
				d.Name).Ref("RscDfn", d.Name).Ref("Node", res.Node)
	}
	if inactive && isReceivingSnapshot(res) {
		return nil, apierror.New(v1.FailInUse, "Cannot deactivate resource '%s' on node '%s'.", d.Name, res.Node).
			Because("a clone, a restore or a rollback is still creating its volumes").
			Fix("Wait for the operation, or cancel it; see 'operation list --resources %s'.", d.Name).
			Ref("RscDfn", d.Name).Ref("Node", res.Node)
	}
	if inactive && res.DRBD != nil {
		if err := checkNotInitializing(tx.World, res); err != nil {
			return nil, err
		}
		if err := checkVoteNotNeeded(tx, res, "Cannot deactivate resource '%s' on node '%s'."); err != nil {
			return nil, err
		}
		if err := checkUsersKeepQuorum(tx.World, res); err != nil {
			return nil, err
		}
		warnLastUpToDate(tx, d, res)
	}
	if inactive {
		replica.Deactivate(tx, res)
		warnAboutTolerance(tx, d)
	} else if err := activateNow(tx, res); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{
		apicall.Modified(describe.ResourceName(d.Name, res.Node), res.UUID, "RscDfn", d.Name, "Node", res.Node),
	}, nil
}

// checkUsersKeepQuorum rejects a deactivation that would stop the I/O of an application on another node.
func checkUsersKeepQuorum(w *model.World, res *model.Resource) error {
	isInUse := func(r *model.Resource) bool { return replica.IsInUse(w, r) }
	dependents := replica.NodesNeedingActiveDisk(w, res)
	if len(dependents) == 0 || !slices.ContainsFunc(replica.Replicas(w, res.Definition), isInUse) {
		return nil
	}
	return apierror.New(v1.FailInUse, "Cannot deactivate resource '%s' on node '%s'.", res.Definition, res.Node).
		Because("it is in use, other disks are missing, and %s could lose quorum", describe.NodeNames(dependents)).
		Fix("Bring a missing disk back first, or stop the application.").
		Ref("RscDfn", res.Definition).Ref("Node", res.Node)
}

func checkNotInitializing(w *model.World, res *model.Resource) error {
	number, found := lifecycle.InitializingVolume(w, res)
	if !found {
		return nil
	}
	return apierror.New(v1.FailInUse, "Cannot deactivate resource '%s' on node '%s'.", res.Definition, res.Node).
		Because("the node is initializing volume %d, which the other nodes wait for", number).
		Fix("Try again in a moment. 'explain resource %s' shows the progress.", res.Definition).
		Ref("RscDfn", res.Definition).Ref("Node", res.Node)
}

func isReceivingSnapshot(res *model.Resource) bool {
	return res.IsCopying() ||
		slices.ContainsFunc(res.Volumes, func(v model.Volume) bool { return v.From != nil && !v.Created })
}

// makeDisklessAvailable handles make-available for an existing diskless replica. It adds a disk if the
// request asks for one, and otherwise turns a tiebreaker into a regular diskless replica. It reports whether
// it handled the request.
func makeDisklessAvailable(
	tx *model.Tx, r *route.Request, d *model.Definition, res *model.Resource, in *v1.ResourceMakeAvailable,
) ([]v1.ApiCallRc, bool, error) {
	if in.Diskful && replica.IsRemovingDisk(res) {
		rcs, err := addDisk(tx, d, res, replica.Disk{By: replica.ByMakeAvailable}, nil)
		return rcs, true, err
	}
	if !isDisklessDRBD(res) {
		return nil, false, nil
	}
	switch {
	case in.Diskful && replica.IsAddingDisk(res):
		return []v1.ApiCallRc{
			noopRC(res, "The "+describe.ResourceName(d.Name, res.Node)+" is already becoming diskful."),
		}, true, nil
	case in.Diskful:
		out, err := placement.PlaceOnNode(tx, &r.Placements, d.Name, res.Node, nil)
		if f, ok := apierror.As(err); ok && f.Code == v1.FailNotEnoughNodes {
			return nil, true, noPoolError(f, r, d.Name, res.Node)
		}
		if updated, ok := tx.Resources.Get(d.Name, res.Node); ok && err == nil && replica.IsAddingDisk(updated) {
			replica.SetProp(tx, updated, replica.KeyDiskfulBy, replica.ByMakeAvailable)
		}
		return out, true, err
	case res.Diskless == model.Tiebreaker:
		return convertExisting(tx, d, replica.Spec{Node: res.Node, Diskless: model.DRBDDiskless}, nil)
	}
	return nil, false, nil
}

// isDisklessDRBD reports whether res is a diskless DRBD replica that is not being deleted.
func isDisklessDRBD(res *model.Resource) bool {
	return res.Deleting == nil && res.Diskless != model.Diskful && model.HasLayer(res.Stack, v1.LayerTypeDrbd)
}

// warnAboutTolerance warns if a deactivation leaves a resource with less fault tolerance.
func warnAboutTolerance(tx *model.Tx, d *model.Definition) {
	before, _ := risk.NewAssessor(tx.Base()).Of(d)
	after, hasDisks := risk.NewAssessor(tx.World).Of(d)
	if hasDisks && before.Level != v1.ToleratesNothing && after.Level != before.Level {
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, ObjRefs: map[string]string{"RscDfn": d.Name},
			Message: "Resource '" + d.Name + "' no longer survives the failure of " + after.Limit + ".",
			Cause:   after.Impact.Cause, Correction: "Activate the replica again, or replace it."})
	}
}
