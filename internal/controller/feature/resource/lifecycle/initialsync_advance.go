package lifecycle

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advanceInitialSync records which volumes have had data, and elects a new winner for a volume whose winner is gone.
func advanceInitialSync(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil {
		return
	}
	for _, vd := range d.Volumes {
		switch {
		case vd.Initialized || vd.Deleting != nil: // nothing left to decide
		case hasData(tx, d.Name, vd.Number):
			vd.Initialized = true
			tx.PutVolumeDefinition(d.Name, vd)
		case vd.Props[drbdalloc.KeyWinner] != "" && hotAddOf(tx.World, d, vd) == nil:
			electWinner(tx, d.Name, vd)
		}
		advanceHotAdd(tx, d, vd)
	}
}

// ResetLostVolumes marks a volume as uninitialized if no replica has its data anymore. Otherwise the next
// replica would wait forever for a sync source.
func ResetLostVolumes(tx *model.Tx, d *model.Definition) {
	for _, vd := range d.Volumes {
		if vd.Initialized && vd.Deleting == nil && isDataGone(tx, d.Name, vd.Number) {
			vd.Initialized, vd.Resize = false, nil
			vd.Props = replica.WithProp(vd.Props, drbdalloc.KeyWinner, "")
			// The new data generation must be unrelated to any data that an absent node may still hold.
			vd.Props = replica.WithProp(vd.Props, definition.KeyCurrentGI, definition.NewCurrentGI(tx))
			tx.PutVolumeDefinition(d.Name, vd)
		}
	}
}

// isDataGone reports whether no replica is left that has, or ever had, the volume's data.
func isDataGone(tx *model.Tx, definition string, number int) bool {
	for r := range tx.Resources.Under(definition) {
		if _, has := r.Volume(number); has && replica.NeedsMetadata(r) {
			return false
		}
	}
	return true
}

// hasData reports whether any replica is known to hold the volume's data.
func hasData(tx *model.Tx, definition string, number int) bool {
	for _, r := range replica.Replicas(tx.World, definition) {
		// Do the cheap checks first, because CurrentStatus has to build the instruction.
		st, ok := tx.ResourceStatus.Get(definition, r.Node)
		if !ok || !replica.NeedsMetadata(r) || r.DRBD == nil {
			continue
		}
		if vs, ok := st.Volume(number); !ok || vs.DiskState != drbd.DiskUpToDate {
			continue
		}
		// A report about an earlier replica with the same name says nothing about the current replica.
		if _, ok := replica.CurrentStatus(tx.World, r); ok {
			return true
		}
	}
	return false
}

// electWinner chooses another replica to start with valid data, if the volume has no data yet and its winner
// is gone. Nothing can be lost, because no replica has any data.
func electWinner(tx *model.Tx, definition string, vd model.VolumeDefinition) {
	winner, exists := tx.Resources.Get(definition, vd.Props[drbdalloc.KeyWinner])
	if exists && replica.NeedsMetadata(winner) && !replica.IsAbandonedCopy(winner) {
		return
	}
	var best *model.Resource
	for _, r := range replica.Replicas(tx.World, definition) {
		v, has := r.Volume(vd.Number)
		active := r.Deleting == nil && !r.Inactive
		diskful := r.DRBD != nil && replica.NeedsMetadata(r) && r.Toggle == model.ToggleNone
		switch {
		case !has || !active || !diskful: // not a candidate
		case v.Created || v.Start != string(drbd.StartFull):
			// A replica that skips the initial sync is equivalent to a winner. An existing volume cannot
			// change its start mode.
			if v.Start == string(drbd.StartSkip) {
				return
			}
		case best == nil || isBetterWinner(r, best, vd.Number):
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

// isBetterWinner reports whether a is a better winner than b. A replica that is restored from a snapshot is
// preferred to an empty replica, and then the lower node ID wins.
func isBetterWinner(a, b *model.Resource, number int) bool {
	va, _ := a.Volume(number)
	vb, _ := b.Volume(number)
	if (va.From != nil) != (vb.From != nil) {
		return va.From != nil
	}
	return a.DRBD.NodeID < b.DRBD.NodeID
}
