// Package initialsync is the flow by which a replicated volume gets its first data. One replica, the
// winner, has a disk whose content is valid by definition; the other disks are known to read the
// same, or sync from it. A replica without a disk is told of a volume that was added to a
// resource in use only then: DRBD would not let the first disk become up to date beside it.
package initialsync

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "record first data", Advance: advance, Waits: waits, Foresee: foresee}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if !desired.Withheld(w, r) {
			continue
		}
		wait := workflow.Wait{Node: r.Node, Missing: "a new volume", Why: "the node is told of it once a replica with a disk has the volume's first data"}
		away := replica.DisksAway(w, d.Name)
		switch {
		case len(away) > 0:
			wait.Why, wait.Fix = wait.Why+", and "+describe.NodeNames(away)+" cannot be reached", "Start the satellites there."
		case !slices.ContainsFunc(replica.Replicas(w, d.Name), replica.HasDisk):
			wait.Why, wait.Fix = wait.Why+", and none is active", "Activate one with 'resource activate', or create one."
		default:
			wait.Soon = true
		}
		out = append(out, wait)
	}
	return out
}

// foresee lets new volumes have their first data, where a replica waits for that.
func foresee(tx *model.Tx, d *model.Definition) bool {
	withheld := func(r *model.Resource) bool { return desired.Withheld(tx.World, r) }
	moved := false
	for _, vd := range d.Volumes {
		if vd.Initialized || vd.Deleting != nil || !slices.ContainsFunc(replica.Replicas(tx.World, d.Name), withheld) {
			continue
		}
		vd.Initialized = true
		tx.PutVolumeDefinition(d.Name, vd)
		moved = true
	}
	return moved
}
