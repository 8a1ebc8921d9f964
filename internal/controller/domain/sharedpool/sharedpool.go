// Package sharedpool has the rules for replicas whose storage pools are the same volume group. Such
// replicas have the same logical volumes. The owner is the replica whose volumes have the identity on
// the disk; the other replicas stand by. Ownership moves by exchanging identities.
//
// Invariant: only the owner can make, grow or destroy a volume. That no two nodes have it active
// is guaranteed by lvmlockd, also while the controller reaches neither node.
package sharedpool

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Space is the shared space that a replica has a volume in; empty for none.
func Space(w *model.World, r *model.Resource) string {
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok && p.SharedSpace != "" {
			return p.SharedSpace
		}
	}
	return r.Standby
}

// Members lists the replicas of a definition in a shared space.
func Members(w *model.World, definition, space string) (out []*model.Resource) {
	if space == "" {
		return nil
	}
	for r := range w.Resources.Under(definition) {
		if Space(w, r) == space {
			out = append(out, r)
		}
	}
	return out
}

// Owner is the replica that owns a definition's volumes in a shared space; nil for none.
func Owner(w *model.World, definition, space string) *model.Resource {
	for _, r := range Members(w, definition, space) {
		if r.Standby == "" {
			return r
		}
	}
	return nil
}

// Siblings lists the replicas on other nodes that have the same storage as a replica.
func Siblings(w *model.World, r *model.Resource) []*model.Resource {
	return slices.DeleteFunc(Members(w, r.Definition, Space(w, r)), func(o *model.Resource) bool { return model.Key(o.Node) == model.Key(r.Node) })
}

// Sibling is a replica among the Siblings; nil for none.
func Sibling(w *model.World, r *model.Resource) *model.Resource {
	for _, o := range Siblings(w, r) {
		return o
	}
	return nil
}

// Join makes a new replica an inactive standby where its volumes exist in its shared space already.
func Join(w *model.World, r *model.Resource) error {
	owner := Owner(w, r.Definition, Space(w, r))
	if owner == nil {
		return nil
	}
	if owner.Deleting != nil {
		return refuse(r, owner).Because("the volumes there are being deleted").Fix("Wait until that replica is gone.")
	}
	r.Standby, r.Inactive = Space(w, r), true
	return nil
}

// Check refuses a replica that cannot share all its volumes safely with its siblings.
func Check(w *model.World, r *model.Resource) error {
	for _, v := range r.Volumes {
		// An empty pool without locking may have come from LINSTOR.
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
			if err := CheckPool(w, p); err != nil {
				return err
			}
		}
	}
	for _, other := range Siblings(w, r) {
		for _, member := range []*model.Resource{r, other} {
			if len(member.Stack) > 1 {
				return refuse(r, other).Because("the layer %s has metadata of a single node on the volume", member.Stack[0]).
					Fix("Use --layer-list storage, or a storage pool in a different shared space.")
			}
			for _, v := range member.Volumes {
				if p, ok := w.Pools.Get(member.Node, v.Pool); !ok || !p.Locked() || p.SharedSpace != Space(w, r) {
					return refuse(r, other).Because("storage pool '%s' on node '%s' is no LVM pool of this shared space with external locking", v.Pool, member.Node).
						Fix("Keep all volumes in pools made with 'storage-pool create lvm --shared-space NAME --external-locking'.")
				}
			}
		}
		if r.Standby == "" && other.Standby == "" {
			return refuse(r, other).Because("both replicas were made before the resource had volumes").Fix("Delete either replica, and create it again after the volume definition.")
		}
	}
	return nil
}

func refuse(r, other *model.Resource) *apierror.Fault {
	return apierror.New(v1.FailInvalidRequest, "Resource '%s' on node '%s' cannot share its storage with node '%s'.", r.Definition, r.Node, other.Node).
		Ref("RscDfn", r.Definition).Ref("Node", r.Node)
}

// Active is the sibling of a replica that is to be active; nil for none.
func Active(w *model.World, r *model.Resource) *model.Resource {
	for _, o := range Siblings(w, r) {
		if !o.Inactive && o.Deleting == nil {
			return o
		}
	}
	return nil
}

// CheckPool refuses a second pool in a shared space unless a lock manager guards the storage.
func CheckPool(w *model.World, p *model.Pool) error {
	if p.SharedSpace == "" {
		return nil
	}
	for other := range w.Pools.All {
		if other.Node != p.Node && other.SharedSpace == p.SharedSpace && (!p.Locked() || !other.Locked()) {
			return apierror.New(v1.FailInvalidConfig, "Storage pool '%s' cannot share its storage with node '%s'.", p.Name, other.Node).
				Because("field 'external_locking': without lvmlockd two nodes could give the same extents to different volumes").
				Fix("Use 'vgcreate --shared', and on all nodes pools of kind LVM with --external-locking.")
		}
	}
	return nil
}
