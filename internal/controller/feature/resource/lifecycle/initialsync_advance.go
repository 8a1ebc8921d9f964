package lifecycle

import (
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
			vd.Initialized, vd.StartsBlank, vd.SourceLost = true, false, false
			tx.PutVolumeDefinition(d.Name, vd)
		case vd.Props[drbdalloc.KeyWinner] != "" && hotAddOf(tx.World, d, vd) == nil:
			superviseWinner(tx, d, vd)
		}
		advanceHotAdd(tx, d, vd)
	}
}

// ResetLostVolumes marks a volume as uninitialized if no replica has its data anymore. Otherwise the next
// replica would wait forever for a sync source.
func ResetLostVolumes(tx *model.Tx, d *model.Definition) {
	for _, vd := range d.Volumes {
		if (vd.Initialized || vd.SourceLost) && vd.Deleting == nil && isDataGone(tx, d.Name, vd.Number) {
			vd.Initialized, vd.StartsBlank, vd.SourceLost, vd.Resize = false, false, false, nil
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
