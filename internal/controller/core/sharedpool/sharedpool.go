// Package sharedpool enforces the rules for replicas whose storage pools are the same volume group. Such
// replicas share their logical volumes. The owner is the replica whose volume UUIDs are recorded on the disk
// in the ownership tags. The other replicas are inactive. To move the ownership, two replicas exchange their
// volume UUIDs.
//
// Invariant: only the owner can create, grow or destroy a volume. lvmlockd guarantees that a volume is never
// active on two nodes, even while the controller reaches neither node.
package sharedpool

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Space returns the shared space in which a replica has a volume, or "".
func Space(w *model.World, r *model.Resource) string {
	for _, v := range r.Volumes {
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok && p.SharedSpace != "" {
			return p.SharedSpace
		}
	}
	return r.BorrowedSharedSpace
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

// Owner returns the replica that owns a definition's volumes in a shared space, or nil.
func Owner(w *model.World, definition, space string) *model.Resource {
	for _, r := range Members(w, definition, space) {
		if r.BorrowedSharedSpace == "" {
			return r
		}
	}
	return nil
}

// Siblings returns the replicas on other nodes that share their storage with r.
func Siblings(w *model.World, r *model.Resource) []*model.Resource {
	return slices.DeleteFunc(Members(w, r.Definition, Space(w, r)), func(o *model.Resource) bool {
		return model.Key(o.Node) == model.Key(r.Node)
	})
}

// AnySibling returns any one of the Siblings, or nil.
func AnySibling(w *model.World, r *model.Resource) *model.Resource {
	for _, o := range Siblings(w, r) {
		return o
	}
	return nil
}

// Join makes a new replica inactive and a non-owner if its volumes already exist in its shared space.
func Join(w *model.World, r *model.Resource) error {
	owner := Owner(w, r.Definition, Space(w, r))
	if owner == nil {
		return nil
	}
	if owner.Deleting != nil {
		return sharingError(r, owner).Because("the volumes on that node are being deleted").
			Fix("Wait until that replica has been deleted.")
	}
	r.BorrowedSharedSpace, r.Inactive = Space(w, r), true
	return nil
}

// Check rejects a replica that cannot safely share all of its volumes with its siblings.
func Check(w *model.World, r *model.Resource) error {
	for _, v := range r.Volumes {
		// Pools are checked when they are created, but an empty pool without locking may have been imported
		// from LINSTOR.
		if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
			if err := CheckPool(w, p); err != nil {
				return err
			}
		}
	}
	for _, other := range Siblings(w, r) {
		for _, member := range []*model.Resource{r, other} {
			if len(member.Stack) > 1 {
				return sharingError(r, other).Because("the layer %s stores node-specific metadata on the volume",
					member.Stack[0]).
					Fix("Use --layer-list storage, or a storage pool in a different shared space.")
			}
			for _, v := range member.Volumes {
				if p, ok := w.Pools.Get(member.Node, v.Pool); !ok || !p.UsesLvmlockd() || p.SharedSpace != Space(w, r) {
					return sharingError(r, other).
						Because("storage pool '%s' on node '%s' is not an LVM pool in this shared space with "+
							"external locking", v.Pool, member.Node).
						Fix("Keep all volumes in pools created with 'storage-pool create lvm --shared-space NAME " +
							"--external-locking'.")
				}
			}
		}
		if r.BorrowedSharedSpace == "" && other.BorrowedSharedSpace == "" {
			return sharingError(r, other).Because("both replicas were created before the resource had volumes").
				Fix("Delete either replica and create it again after the volume definition.")
		}
	}
	return nil
}

func sharingError(r, other *model.Resource) *apierror.Error {
	return apierror.New(v1.FailInvalidRequest, "Resource '%s' on node '%s' cannot share its storage with node '%s'.",
		r.Definition, r.Node, other.Node).
		Ref("RscDfn", r.Definition).Ref("Node", r.Node)
}

// ActiveSibling returns the sibling of r that should be active, or nil.
func ActiveSibling(w *model.World, r *model.Resource) *model.Resource {
	for _, o := range Siblings(w, r) {
		if !o.Inactive && o.Deleting == nil {
			return o
		}
	}
	return nil
}

// CheckPool rejects a second pool in a shared space unless a lock manager protects the storage.
func CheckPool(w *model.World, p *model.Pool) error {
	if p.SharedSpace == "" {
		return nil
	}
	for other := range w.Pools.All {
		sharesSpace := other.Node != p.Node && other.SharedSpace == p.SharedSpace
		if sharesSpace && (!p.UsesLvmlockd() || !other.UsesLvmlockd()) {
			return apierror.New(v1.FailInvalidConfig, "Storage pool '%s' cannot share its storage with node '%s'.",
				p.Name, other.Node).
				Because("field 'external_locking': without lvmlockd, two nodes could allocate the same extents to " +
					"different volumes").
				Fix("Use 'vgcreate --shared', and create pools of kind LVM with --external-locking on all nodes.")
		}
	}
	return nil
}
