// Package formatting is the workflow that creates a file system on a new volume. The satellite creates it
// once the device is usable. The grant to do so ends when the satellite reports the file system, so that it
// is created only once.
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

// Workflow returns the workflow for registration in package all.
func Workflow() workflow.Workflow {
	return workflow.Workflow{Name: "record file systems", Advance: advance, Waits: waits}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if !desired.NeedsFormat(w, r) {
			continue
		}
		wait := workflow.Wait{
			Node:    r.Node,
			Missing: "the file system of a new volume",
			Reason:  "it is created once the device is usable",
		}
		// Without the other nodes, the device may have no quorum.
		if offline := replica.OfflineDiskfulNodes(w, d.Name); len(offline) > 0 {
			wait.Reason += ", but " + describe.NodeNames(offline) + " cannot be reached"
			wait.Correction = "Start the satellites on those nodes."
		} else {
			wait.EndsSoon = !prop.IsTrue(r.Props[replica.KeySkipDisk])
		}
		out = append(out, wait)
	}
	return out
}

// advance ends the grant to create a file system once the file system exists.
func advance(tx *model.Tx, d *model.Definition) {
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.Format }) {
			continue
		}
		st, ok := replica.CurrentStatus(tx.World, r)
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
