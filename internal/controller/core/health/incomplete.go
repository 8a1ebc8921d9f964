package health

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// incompleteVolume returns a volume whose remaining disks are all known to be Inconsistent, so that none can be the
// source of a resync.
func (h Health) incompleteVolume(d *model.Definition) (number int, found bool) {
	for _, vd := range d.Volumes {
		if vd.Deleting == nil && (vd.Initialized || vd.SourceLost) && h.isIncomplete(vd) {
			return vd.Number, true
		}
	}
	return 0, false
}

func (h Health) isIncomplete(vd model.VolumeDefinition) bool {
	disks := 0
	for _, m := range h.members {
		isGivenUp := vd.SourceLost && m.Deleting != nil
		if !replica.NeedsMetadata(m.Resource) || isGivenUp {
			continue
		}
		if !m.isReporting() {
			return false
		}
		if vs, _ := m.status.Volume(vd.Number); vs.DiskState != drbd.DiskInconsistent {
			return false
		}
		disks++
	}
	return disks > 0
}

func describeIncomplete(alert *v1.Alert, d *model.Definition, number int) {
	alert.Message = fmt.Sprintf("No disk has the complete data of volume %d.", number)
	alert.Cause = "all disks are Inconsistent, because the source of their resync was deleted or lost"
	alert.Correction = "Delete the resource, and create it again or restore a backup. If it has snapshots, restore " +
		"one into a new resource first."
	alert.Command = "holdfast resource-definition delete " + d.Name
	if slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Number != number }) {
		alert.Correction = "Delete that volume to make the others usable, and create it again or restore a backup."
		alert.Command = fmt.Sprintf("holdfast volume-definition delete %s %d", d.Name, number)
	}
}
