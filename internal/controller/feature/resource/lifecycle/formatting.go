package lifecycle

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Formatting returns the workflow that creates a file system on a new volume. The satellite creates it
// once the device is usable. The grant to do so ends when the satellite reports the file system, so that it
// is created only once.
func Formatting() operation.Workflow {
	return operation.Workflow{Name: "record file systems", Advance: advanceFormatting, Waits: formatWaits}
}

func formatWaits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if !desired.NeedsFormat(w, r) {
			continue
		}
		wait := operation.Wait{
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

// advanceFormatting ends the grant to create a file system once the file system exists.
func advanceFormatting(tx *model.Tx, d *model.Definition) {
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
