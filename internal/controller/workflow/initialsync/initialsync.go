// Package initialsync is the workflow that gives a replicated volume its initial data. The content of one
// replica, the winner, is declared UpToDate. The other disks are either known to be identical or sync from
// it. A volume that is added to a resource in use is withheld from diskless replicas until it has data,
// because DRBD would not let the first disk become UpToDate while a diskless Primary already has the volume.
package initialsync

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all.
func Workflow() workflow.Workflow {
	return workflow.Workflow{Name: "record initial data", Advance: advance, Waits: waits, Simulate: simulate}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if !desired.HasWithheldVolume(w, r) {
			continue
		}
		wait := workflow.Wait{
			Node:    r.Node,
			Missing: "a new volume",
			Reason:  "the volume is added on this node once a diskful replica has its initial data",
		}
		offline := replica.OfflineDiskfulNodes(w, d.Name)
		switch {
		case len(offline) > 0:
			wait.Reason += ", but " + describe.NodeNames(offline) + " cannot be reached"
			wait.Correction = "Start the satellites on those nodes."
		case !slices.ContainsFunc(replica.Replicas(w, d.Name), replica.HasActiveDisk):
			wait.Reason += ", but no diskful replica is active"
			wait.Correction = "Activate a diskful replica with 'resource activate', or create one."
		default:
			wait.EndsSoon = true
		}
		out = append(out, wait)
	}
	return out
}

// simulate marks new volumes as initialized if a replica is waiting for that.
func simulate(tx *model.Tx, d *model.Definition) bool {
	hasWithheldVolume := func(r *model.Resource) bool { return desired.HasWithheldVolume(tx.World, r) }
	advanced := false
	for _, vd := range d.Volumes {
		if vd.Initialized || vd.Deleting != nil || !slices.ContainsFunc(replica.Replicas(tx.World, d.Name),
			hasWithheldVolume) {
			continue
		}
		vd.Initialized = true
		tx.PutVolumeDefinition(d.Name, vd)
		advanced = true
	}
	return advanced
}
