package placement

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// addDiskful creates a diskful replica at the location that the placer chose, or adds a disk to the diskless
// replica that is already there. addedNodes lists all nodes of the placement.
func addDiskful(
	tx *model.Tx, d *model.Definition, c placer.Decision, stack []v1.LayerType, migrateFrom string,
	addedNodes ...string,
) ([]v1.ApiCallRc, error) {
	old, ok := tx.Resources.Get(d.Name, c.Node)
	hasDiskless := ok && old.Deleting == nil && old.Diskless != model.Diskful
	if hasDiskless && model.HasLayer(old.Stack, v1.LayerTypeDrbd) {
		disk := replica.Disk{Pool: c.Name, By: replica.ByAutoPlacer, MigrateFrom: migrateFrom}
		if !slices.Equal(stack, replica.Stack(tx.World, d, nil)) {
			disk.Stack = stack // the default does not override the replica's own layers
		}
		return AddDisk(tx, d, old, disk)
	}
	props := map[string]string{replica.KeyPool: c.Name, replica.KeyDiskfulBy: replica.ByAutoPlacer}
	if migrateFrom != "" {
		props[replica.KeyMigrateFrom] = migrateFrom
	}
	return replica.Add(tx, replica.Spec{Definition: d.Name, Node: c.Node, Pool: c.Name, Stack: stack, Props: props,
		DRBD: drbdalloc.Request{AddedNodes: addedNodes}})
}

// AddManually adds a replica on the node that the user specified, if there is enough space.
func AddManually(tx *model.Tx, d *model.Definition, spec replica.Spec) ([]v1.ApiCallRc, error) {
	if spec.Diskless == model.Diskful && spec.Pool == "" {
		spec.FallbackPool = FallbackPool(tx.World, d, spec.Node, spec.Stack)
	}
	if err := CheckReplicaSpace(tx.World, d, spec); err != nil {
		return nil, err
	}
	return replica.Add(tx, spec)
}

// AddDisk requests a disk for a diskless replica, if there is enough space, and returns the API response.
func AddDisk(tx *model.Tx, d *model.Definition, r *model.Resource, disk replica.Disk) ([]v1.ApiCallRc, error) {
	if p, ok := tx.Pools.Get(r.Node, r.Props[model.KeyPool]); ok && p.Diskless() {
		// Clients also set the pool property on diskless replicas. A diskless pool cannot hold the new disk.
		withoutPool := *r
		withoutPool.Props = replica.WithProp(r.Props, model.KeyPool, "")
		r = &withoutPool
	}
	if disk.Pool == "" {
		// Any remains of the former disk must stay in the same pool.
		disk.FallbackPool = cmp.Or(formerPool(tx.World, r), FallbackPool(tx.World, d, r.Node, r.Stack))
	}
	if r.Toggle == model.ToggleNone || r.Toggle == model.ToggleAddRequested {
		if err := CheckSpaceToAddDisk(tx.World, d, r, disk); err != nil {
			return nil, err
		}
	}
	next, err := replica.StartAddDisk(tx, d, r, disk)
	if err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Message: "Adding a disk to " + describe.ResourceName(d.Name, r.Node) + ".",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Node": r.Node, "UUID": next.UUID},
	}}, nil
}

// formerPool returns the pool with storage to which a volume of a diskless replica is still assigned, or "".
func formerPool(w *model.World, r *model.Resource) string {
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok && !p.Diskless() {
			return p.Name
		}
	}
	return ""
}

// undoPlacement undoes the replicas that were placed before the placement failed.
func undoPlacement(tx *model.Tx, definition string, placed []placer.Decision) {
	for _, c := range placed {
		if previous, ok := tx.Base().Resources.Get(definition, c.Node); ok {
			tx.PutResource(previous)
			continue
		}
		tx.DeleteResource(definition, c.Node)
	}
}

// nodesUnableToAddDisk returns the nodes whose replica cannot get a disk now, with the reason: the replica is
// already being toggled or is inactive.
func nodesUnableToAddDisk(w *model.World, definition string) map[string]string {
	out := map[string]string{}
	for _, r := range replica.Replicas(w, definition) {
		switch {
		case r.Toggle != model.ToggleNone:
			out[r.Node] = "its replica is changing between diskful and diskless"
		case r.Inactive:
			out[r.Node] = "its replica is inactive"
		}
	}
	return out
}

// AddReplacement creates a diskful replica with the layers of the replica on node from, if there is one. That
// replica is deleted once the new replica is UpToDate.
func AddReplacement(tx *model.Tx, d *model.Definition, c placer.Decision, from string) ([]v1.ApiCallRc, error) {
	return addDiskful(tx, d, c, replica.StackForDisk(tx.World, d, from), from)
}
