// Package formatting is the flow by which a new volume gets a file system. The satellite makes it once
// the device can be used; the grant to do so ends with its report, so that a file system is
// made once.
package formatting

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "record file systems", Advance: advance, Waits: waits}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if !desired.Formats(w, r) {
			continue
		}
		wait := workflow.Wait{Node: r.Node, Missing: "the file system of a new volume", Why: "it is made once the device can be used"}
		// Without the other nodes the device may have no quorum.
		if away := replica.DisksAway(w, d.Name); len(away) > 0 {
			wait.Why, wait.Fix = wait.Why+", and "+describe.NodeNames(away)+" cannot be reached", "Start the satellites there."
		} else {
			wait.Soon = !prop.IsTrue(r.Props[replica.KeySkipDisk])
		}
		out = append(out, wait)
	}
	return out
}

// advance ends the grant to make a file system once there is one.
func advance(tx *model.Tx, d *model.Definition) {
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.Format }) {
			continue
		}
		st, ok := replica.Reported(tx.World, r)
		if !ok {
			continue
		}
		next := *r
		changed := false
		for i, v := range r.Volumes {
			if vs, ok := st.Volume(v.Number); !ok || !v.Format || vs.FileSystem == "" {
				continue
			}
			if !changed {
				next.Volumes = slices.Clone(r.Volumes)
			}
			next.Volumes[i].Format, changed = false, true
		}
		if changed {
			tx.PutResource(&next)
		}
	}
}
