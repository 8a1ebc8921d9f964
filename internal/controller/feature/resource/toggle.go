package resource

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func toggleRoutes() []route.Route {
	return []route.Route{
		recordingCount(route.Write("PUT /v1/resource-definitions/{resource}/resources/{node}/toggle-disk",
			toggleDisk, route.Spec{
				Name: "Resource.ToggleDisk", Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "Add or remove the disk of a replica, as the body specifies.",
			})),
		recordingCount(route.Write("PUT /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskless",
			toggleToDiskless, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "Remove the disk of a replica.",
			})),
		recordingCount(route.Write(
			"PUT /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskless/{pool}",
			toggleToDiskless, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "Remove the disk of a replica, and use the given diskless pool.",
			})),
		recordingCount(route.Write("PUT /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskful",
			toggleToDiskful, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "Add a disk to a diskless replica.",
			})),
		recordingCount(route.Write(
			"PUT /v1/resource-definitions/{resource}/resources/{node}/toggle-disk/diskful/{pool}",
			toggleToDiskful, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "Add a disk in the given storage pool to a diskless replica.",
			})),
		recordingCount(route.Write("PUT /v1/resource-definitions/{resource}/resources/{node}/migrate-disk/{from}",
			toggleToDiskful, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "Move a disk from another node to this one.",
			})),
		recordingCount(route.Write(
			"PUT /v1/resource-definitions/{resource}/resources/{node}/migrate-disk/{from}/{pool}",
			toggleToDiskful, route.Spec{
				Access: authz.Tenants, Mask: v1.MaskResource | v1.MaskModify,
				Summary: "Move a disk from another node into a storage pool of this one.",
			})),
	}
}

// toggleDisk handles the toggle-disk endpoint that takes the operation in its body.
func toggleDisk(tx *model.Tx, r *route.Request, in *v1.ToggleDiskRequest) ([]v1.ApiCallRc, error) {
	op := strings.ToUpper(in.Operation)
	if op == "INTO_DRBD_DISKFUL" {
		return makeDiskful(tx, r, replica.Disk{
			Pool:        in.StoragePool,
			MigrateFrom: in.MigrateFrom,
			By:          replica.ByUser,
		}, in.LayerList)
	}
	switch op {
	case "INTO_DRBD_DISKLESS", "INTO_DRBD_CLIENT":
		d, res, err := findToggleable(tx.World, r)
		if err != nil {
			return nil, err
		}
		if in.MigrateFrom != "" {
			return nil, apierror.New(v1.FailInvalidRequest, "A disk cannot be migrated to a diskless resource.").
				Because("field 'migrate_from' is valid only with operation INTO_DRBD_DISKFUL").Fix("Omit the field.")
		}
		return removeDisk(tx, d, res, in.StoragePool, op == "INTO_DRBD_CLIENT")
	default:
		return nil, apierror.New(v1.APICallParseError, "'%s' is not a valid toggle-disk operation.", in.Operation).
			Because("field 'operation' is missing or has an unknown value").
			Fix("Use INTO_DRBD_DISKFUL, INTO_DRBD_DISKLESS or INTO_DRBD_CLIENT.")
	}
}

func toggleToDiskful(tx *model.Tx, r *route.Request, in *v1.ToggleDiskDiskful) ([]v1.ApiCallRc, error) {
	return makeDiskful(tx, r, replica.Disk{
		Pool:        r.Param("pool"),
		MigrateFrom: r.Param("from"),
		By:          replica.ByUser,
	}, in.LayerList)
}

// makeDiskful adds a disk on the node in a request. For a migration, the node does not need an existing
// replica.
func makeDiskful(tx *model.Tx, r *route.Request, disk replica.Disk, layers []v1.LayerType) ([]v1.ApiCallRc, error) {
	if _, exists := tx.Resources.Get(r.Param("resource"), r.Param("node")); !exists && disk.MigrateFrom != "" {
		return migrateToNewReplica(tx, r, disk, layers)
	}
	d, res, err := findToggleable(tx.World, r)
	if err != nil {
		return nil, err
	}
	return addDisk(tx, d, res, disk, layers)
}

// migrateToNewReplica moves a disk to a node that has no replica yet.
func migrateToNewReplica(
	tx *model.Tx, r *route.Request, disk replica.Disk, layers []v1.LayerType,
) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	if src, ok := tx.Resources.Get(d.Name, disk.MigrateFrom); ok {
		if err := checkToggle(d, src); err != nil {
			return nil, err
		}
	}
	from, err := migrationSource(tx.World, d, r.Param("node"), disk.MigrateFrom)
	if err != nil {
		return nil, err
	}
	stack, warnings, err := definition.CheckStack(layers)
	if err != nil {
		return nil, err
	}
	if len(stack) == 0 {
		stack = replica.StackForDisk(tx.World, d, from)
	}
	out, err := placement.AddManually(tx, d, replica.Spec{
		Definition: d.Name,
		Node:       r.Param("node"),
		Pool:       disk.Pool,
		Stack:      stack,
		Props:      map[string]string{replica.KeyDiskfulBy: disk.By, replica.KeyMigrateFrom: from},
	})
	if err != nil {
		return nil, err
	}
	out[0].Details = migrationNotice(from)
	return append(out, warnings...), nil
}

func migrationNotice(from string) string {
	return "The replica on node '" + from +
		"' will be deleted once the new replica is up to date and the old replica is not in use."
}

func toggleToDiskless(tx *model.Tx, r *route.Request, in *v1.ToggleDiskDiskful) ([]v1.ApiCallRc, error) {
	d, res, err := findToggleable(tx.World, r)
	if err != nil {
		return nil, err
	}
	return removeDisk(tx, d, res, r.Param("pool"), false)
}

// findToggleable returns the replica in a request and checks that its disk can be toggled. That requires
// replication, because removing the disk would otherwise destroy the data.
func findToggleable(w *model.World, r *route.Request) (*model.Definition, *model.Resource, error) {
	d, res, err := find(w, r)
	if err != nil {
		return nil, nil, err
	}
	return d, res, checkToggle(d, res)
}

func checkToggle(d *model.Definition, res *model.Resource) error {
	reject := func(code v1.Code, cause, fix string) error {
		return apierror.New(code, "The disk of resource '%s' on node '%s' cannot be toggled.", d.Name, res.Node).
			Because("%s", cause).Fix("%s", fix).Ref("RscDfn", d.Name).Ref("Node", res.Node)
	}
	switch {
	case !model.HasLayer(res.Stack, v1.LayerTypeDrbd):
		return reject(v1.FailInvalidLayerStack,
			"its layer stack has no DRBD: without replication the data would be lost",
			"Create another resource and copy the data.")
	case d.Deleting != nil || res.Deleting != nil:
		return reject(v1.FailInUse, "it is being deleted",
			"Create it again after the deletion, or cancel the deletion with 'resource make-available'.")
	case res.Inactive:
		return reject(v1.FailInvalidResourceState, "it is inactive, so DRBD is not running",
			"Use 'resource activate' first.")
	}
	return nil
}

// addDisk adds a disk to a replica, or cancels the removal of its disk.
func addDisk(
	tx *model.Tx, d *model.Definition, res *model.Resource, disk replica.Disk, layers []v1.LayerType,
) ([]v1.ApiCallRc, error) {
	stack, warnings, err := definition.CheckStack(layers)
	if err != nil {
		return nil, err
	}
	disk.Stack = stack
	if disk.MigrateFrom != "" {
		from, err := migrationSource(tx.World, d, res.Node, disk.MigrateFrom)
		if err != nil {
			return nil, err
		}
		disk.MigrateFrom = from
	}
	if replica.HasActiveDisk(res) || res.Toggle == model.ToggleRemoveRequested {
		// The storage already exists and stays in its pool.
		if err := checkSamePool(tx.World, d, res, disk.Pool); err != nil {
			return nil, err
		}
	}
	if replica.HasActiveDisk(res) {
		rc := noopRC(res, "The "+describe.ResourceName(d.Name, res.Node)+" already has a disk.")
		if from := disk.MigrateFrom; from != "" && from != res.Props[replica.KeyMigrateFrom] {
			rc.RetCode, rc.Details = v1.WarnNoEffect, "The replica on node '"+from+"' is not removed."
			rc.Correction = "If you no longer need it, run 'resource delete " + from + " " + d.Name + "'."
		}
		return []v1.ApiCallRc{rc}, replica.CheckSameLayers(res, stack)
	}
	out, err := placement.AddDisk(tx, d, res, disk)
	if err != nil {
		return nil, err
	}
	if disk.MigrateFrom != "" {
		out[0].Details = migrationNotice(disk.MigrateFrom)
	}
	return append(out, warnings...), nil
}

// checkSamePool rejects a storage pool other than the pool that contains the replica's disk.
func checkSamePool(w *model.World, d *model.Definition, res *model.Resource, pool string) error {
	if pool == "" {
		return nil
	}
	p, ok := w.Pools.Get(res.Node, pool)
	if !ok {
		return apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(res.Node, pool), "Node", res.Node,
			"StorPoolDfn", pool).
			Fix("The replica already has a disk, so omit the storage pool or specify the pool of that disk; "+
				"'storage-pool list -n %s' shows the pools of the node.", res.Node)
	}
	for _, v := range res.Volumes {
		vd, defined := d.Volume(v.Number)
		if !defined || vd.Deleting != nil || model.Key(v.Pool) == model.Key(p.Name) {
			continue
		}
		return apierror.New(v1.FailInvalidStoragePoolName,
			"The disk of resource '%s' on node '%s' is not in storage pool '%s'.", d.Name, res.Node, p.Name).
			Because("volume %d is in storage pool '%s', but the request specifies '%s'; "+
				"a disk cannot be moved between the pools of a node", v.Number, v.Pool, p.Name).
			Fix("Specify pool '%s' or no pool. To move the data, first remove the disk ('resource toggle-disk %s %s "+
				"--diskless') while another replica is up to date, and then repeat the command.",
				v.Pool, res.Node, d.Name).
			Ref("RscDfn", d.Name).Ref("Node", res.Node).Ref("StorPoolDfn", p.Name)
	}
	return nil
}

func noopRC(res *model.Resource, message string) v1.ApiCallRc {
	return v1.ApiCallRc{
		RetCode: v1.InfoNoop,
		Message: message,
		ObjRefs: map[string]string{"RscDfn": res.Definition, "Node": res.Node},
	}
}

// migrationSource checks that the data can be moved away from a node and returns the node's name.
func migrationSource(w *model.World, d *model.Definition, target, from string) (string, error) {
	src, ok := w.Resources.Get(d.Name, from)
	reject := func(code v1.Code, cause, fix string, args ...any) (string, error) {
		return "", apierror.New(code, "The disk of resource '%s' cannot be migrated from node '%s'.", d.Name, from).
			Because(cause, args...).Fix("%s", fix).Ref("RscDfn", d.Name).Ref("Node", target)
	}
	switch {
	case !ok:
		return "", apicall.NotFound(v1.FailNotFoundResource, describe.ResourceName(d.Name, from), "RscDfn", d.Name,
			"Node", from)
	case model.Key(src.Node) == model.Key(target):
		return reject(v1.FailInvalidRequest, "the source and the destination are the same node",
			"Specify the node that currently has the disk.")
	case !replica.HasActiveDisk(src):
		return reject(v1.FailInvalidResourceState, "its replica has no disk, or is being removed",
			"See 'resource list -r "+d.Name+"' for the diskful nodes.")
	case replica.IsInUse(w, src):
		return reject(v1.FailInUse, "its device is open",
			"Unmount it or stop the application that uses it, or start the application on another node.")
	}
	if other := replica.MigrationTarget(replica.Replicas(w, d.Name), src.Node); other != nil &&
		model.Key(other.Node) != model.Key(target) {
		return reject(v1.FailInUse, "it is already being migrated to node '%s'",
			"Wait for that migration, or cancel it by removing the disk on that node.", other.Node)
	}
	return src.Node, nil
}

// removeDisk makes a replica diskless, or cancels the addition of its disk.
func removeDisk(
	tx *model.Tx, d *model.Definition, res *model.Resource, pool string, client bool,
) ([]v1.ApiCallRc, error) {
	if pool != "" {
		p, ok := tx.Pools.Get(res.Node, pool)
		if !ok {
			return nil, apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(res.Node, pool), "Node",
				res.Node, "StorPoolDfn", pool)
		}
		if !p.Diskless() {
			return nil, apierror.New(v1.FailInvalidStoragePoolName,
				"Storage pool '%s' on node '%s' is not a diskless pool.", p.Name, res.Node).
				Because("it is of kind %s", p.Kind).Fix("Specify a DISKLESS pool or no pool.").Ref("Node", res.Node)
		}
	}
	if res.Diskless != model.Diskful && res.Toggle == model.ToggleNone {
		return setDisklessRole(tx, d, res, client)
	}
	const message = "Cannot remove the disk of resource '%s' on node '%s'."
	if err := checkNoDependents(replica.NodesNeedingDisk(tx.World, res), res, message); err != nil {
		return nil, err
	}
	next, err := replica.StartRemoveDisk(tx, res, model.DRBDDiskless)
	if err != nil {
		return nil, err
	}
	if err := setClient(tx, next, client); err != nil {
		return nil, err
	}
	done := v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "The " + describe.ResourceName(d.Name, res.Node) + " is becoming diskless.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Node": res.Node, "UUID": res.UUID},
	}
	if replica.OtherUpToDate(tx.World, d.Name, res.Node) == nil && next.Toggle == model.ToggleRemoveRequested {
		done.Details = "Its disk is kept until another replica is up to date."
	}
	return []v1.ApiCallRc{done}, nil
}
