package desired

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// remainingPeers returns, by volume, the node IDs of the diskful replicas that remain after r is deleted. The
// satellite checks that one of them has the data before it releases the disk, because r may have received
// more writes since the controller allowed the deletion. An excluded replica can no longer pass any data to
// them, so the result is nil for it.
func remainingPeers(w *model.World, d *model.Definition, r *model.Resource) map[int][]int {
	if !membership.IsLeaving(r) || d.Deleting != nil || membership.IsExcluded(r) {
		return nil
	}
	var peers []int
	for o := range w.Resources.Under(r.Definition) {
		diskful := o.Diskless == model.Diskful || o.Toggle == model.ToggleAdding
		if o.Deleting == nil && o.DRBD != nil && diskful {
			peers = append(peers, o.DRBD.NodeID)
		}
	}
	if len(peers) == 0 {
		return nil
	}
	slices.Sort(peers)
	out := map[int][]int{}
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok && vd.Deleting == nil {
			out[v.Number] = peers
		}
	}
	return out
}
