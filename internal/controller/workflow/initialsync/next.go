package initialsync

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advance notes which volumes have had data, and finds another replica to begin a volume where the
// replica that was to do so is gone.
func advance(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	for _, vd := range d.Volumes {
		switch {
		case vd.Initialized || vd.Deleting != nil:
		case hasData(tx, d.Name, vd.Number):
			vd.Initialized = true
			tx.PutVolumeDefinition(d.Name, vd)
		case vd.Props[drbdalloc.KeyWinner] != "":
			electWinner(tx, d.Name, vd)
		}
	}
}

// Forget lets a volume begin anew that no replica has any more: the next replica would wait for ever
// for a peer to give it the data.
func Forget(tx *model.Tx, d *model.Definition) {
	for _, vd := range d.Volumes {
		if vd.Initialized && vd.Deleting == nil && dataGone(tx, d.Name, vd.Number) {
			vd.Initialized, vd.Resize = false, nil
			vd.Props = replica.WithProp(vd.Props, drbdalloc.KeyWinner, "")
			// What an absent node may still hold is nothing that the new data generation descends from.
			vd.Props = replica.WithProp(vd.Props, definition.KeyCurrentGI, definition.CurrentGI(tx))
			tx.PutVolumeDefinition(d.Name, vd)
		}
	}
}

// dataGone tells that no replica is left that has, or ever had, the volume's data.
func dataGone(tx *model.Tx, definition string, number int) bool {
	for r := range tx.Resources.Under(definition) {
		if _, has := r.Volume(number); has && replica.HasMetadata(r) {
			return false
		}
	}
	return true
}

// hasData tells whether a replica is known to hold the volume's data.
func hasData(tx *model.Tx, definition string, number int) bool {
	for _, r := range replica.Replicas(tx.World, definition) {
		// A cheap look first: the instruction is only worked out for what matters.
		st, ok := tx.ResourceStatus.Get(definition, r.Node)
		if !ok || !replica.HasMetadata(r) || r.DRBD == nil {
			continue
		}
		if vs, ok := st.Volume(number); !ok || vs.DiskState != drbd.DiskUpToDate {
			continue
		}
		// A report about an earlier replica of that name says nothing of the present replica.
		if _, ok := replica.Reported(tx.World, r); ok {
			return true
		}
	}
	return false
}

// electWinner lets another replica begin with valid data, if no replica has begun and the replica that
// was to do so is gone. Without data anywhere nothing is lost by that.
func electWinner(tx *model.Tx, definition string, vd model.VolumeDefinition) {
	if w, ok := tx.Resources.Get(definition, vd.Props[drbdalloc.KeyWinner]); ok && replica.HasMetadata(w) {
		return
	}
	var best *model.Resource
	for _, r := range replica.Replicas(tx.World, definition) {
		v, has := r.Volume(vd.Number)
		switch {
		case !has || r.DRBD == nil || r.Deleting != nil || r.Inactive || !replica.HasMetadata(r) || r.Toggle != model.ToggleNone:
		case v.Created || v.Start != string(drbd.StartFull):
			// What begins without a sync is as good as a winner; what exists is as it is.
			if v.Start == string(drbd.StartSkip) {
				return
			}
		case best == nil || betterFirst(r, best, vd.Number):
			best = r
		}
	}
	if best == nil {
		return
	}
	next := *best
	next.Volumes = slices.Clone(best.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == vd.Number {
			next.Volumes[i].Start = string(drbd.StartWinner)
		}
	}
	tx.PutResource(&next)
	vd.Props = maps.Clone(vd.Props)
	vd.Props[drbdalloc.KeyWinner] = best.Node
	tx.PutVolumeDefinition(definition, vd)
}

// betterFirst tells which of two replicas is to begin a volume: rather a replica that is made from a
// snapshot than an empty replica, and the lower node id.
func betterFirst(a, b *model.Resource, number int) bool {
	va, _ := a.Volume(number)
	vb, _ := b.Volume(number)
	if (va.From != nil) != (vb.From != nil) {
		return va.From != nil
	}
	return a.DRBD.NodeID < b.DRBD.NodeID
}
