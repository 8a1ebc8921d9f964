package resource

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// sharedPool returns the storage pool through which a node can access the volumes that a resource has in a
// shared space, or nil.
func sharedPool(w *model.World, d *model.Definition, n *model.Node) *model.Pool {
	local, exists := w.Resources.Get(d.Name, n.Name)
	for p := range w.Pools.Under(n.Name) {
		owner := sharedpool.Owner(w, d.Name, p.SharedSpace)
		storageOnly := owner != nil && len(owner.Stack) == 1
		if storageOnly && (!exists || sharedpool.Space(w, local) == p.SharedSpace) {
			return p
		}
	}
	return nil
}

// activateShared activates a resource on the node of a shared pool and deactivates it on the node where it
// was active.
func activateShared(tx *model.Tx, d *model.Definition, p *model.Pool) ([]v1.ApiCallRc, error) {
	if _, err := replica.Add(tx, replica.Spec{
		Definition: d.Name,
		Node:       p.Node,
		Pool:       p.Name,
		Stack:      []v1.LayerType{v1.LayerTypeStorage},
	}); err != nil {
		return nil, err
	}
	res, _ := tx.Resources.Get(d.Name, p.Node)
	if other := sharedpool.ActiveSibling(tx.World, res); other != nil {
		if replica.IsInUse(tx.World, other) && tx.Online(other.Node) {
			return nil, apierror.New(v1.FailInUse, "Resource '%s' on node '%s' is in use.", d.Name, other.Node).
				Because("its device is open, and a shared volume can be active on only one node").
				Fix("Unmount it or stop the application that uses it.").Ref("RscDfn", d.Name).Ref("Node", other.Node)
		}
		next := *other
		next.Inactive = true
		tx.PutResource(&next)
	}
	return reuseReplica(tx, d, res, nil)
}
