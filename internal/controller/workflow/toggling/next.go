package toggling

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/joining"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advance brings changes between diskful and diskless one phase further where what the
// satellites report allows it.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if r.Toggle != model.ToggleNone && r.Deleting == nil {
			advanceReplica(tx, r)
		}
	}
}

func advanceReplica(tx *model.Tx, r *model.Resource) {
	switch r.Toggle {
	case model.ToggleAddRequested:
		// The peers must expect the disk before it appears.
		if joining.MayCome(tx.World, r) {
			next := *r
			next.Toggle = model.ToggleAdding
			tx.PutResource(&next)
		}
	case model.ToggleAdding:
		if attached(tx.World, r) {
			tx.PutResource(diskful(r))
		}
	case model.ToggleRemoveRequested:
		// The disks go one after the other, and the last good copy stays.
		if replica.OtherHolds(tx.World, r) && !replica.OtherRemoving(tx.World, r) {
			next := removing(r)
			next.Removals++
			tx.PutResource(next)
		}
	case model.ToggleRemoving:
		if dropped(tx.World, r) {
			replica.Dropped(tx, r)
		}
	}
}

// diskful is a replica whose new disk is in use.
func diskful(r *model.Resource) *model.Resource {
	next := *r
	next.Toggle, next.Diskless, next.FormerDisk = model.ToggleNone, model.Diskful, false
	return &next
}

// removing is a replica that lets go of its disk.
func removing(r *model.Resource) *model.Resource {
	next := *r
	next.Toggle, next.Diskless = model.ToggleRemoving, r.ToggleTo
	if next.Diskless == model.Diskful {
		next.Diskless = model.DRBDDiskless
	}
	return &next
}

// attached tells whether DRBD uses the new disk of every volume. It does not while the
// replica is inactive: then the state is that of the storage.
func attached(w *model.World, r *model.Resource) bool {
	st, ok := replica.Settled(w, r)
	if !ok || st.Progress != model.ProgressReady || r.Inactive || membership.Joining(r) {
		return false
	}
	for _, v := range r.Volumes {
		if vs, ok := st.Volume(v.Number); !ok || !replica.Attached(vs) {
			return false
		}
	}
	return true
}

// dropped tells whether the storage of every volume is gone.
func dropped(w *model.World, r *model.Resource) bool {
	st, ok := replica.Settled(w, r)
	if !ok {
		return false
	}
	for _, v := range r.Volumes {
		if vs, ok := st.Volume(v.Number); !ok || !vs.Dropped {
			return false
		}
	}
	return true
}
