package lifecycle

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// InitialSync returns the workflow that gives a replicated volume its initial data. The content of one
// replica, the winner, is declared UpToDate. The other disks are either known to be identical or sync from
// it. A volume that is added to a running resource starts Inconsistent on all nodes instead; see hotadd.go.
func InitialSync() operation.Workflow {
	return operation.Workflow{Name: "record initial data", Advance: advanceInitialSync, Waits: initialSyncWaits,
		Simulate:        simulateInitialSync,
		DependsOnOnline: true}
}

func initialSyncWaits(w *model.World, d *model.Definition) (out []operation.Wait) {
	for _, vd := range d.Volumes {
		h := hotAddOf(w, d, vd)
		if h == nil {
			continue
		}
		reason, fix := h.blocker()
		for _, r := range replica.Replicas(w, d.Name) {
			if stageOf(r, vd.Number) != "" && r.Deleting == nil {
				out = append(out, operation.Wait{Node: r.Node, Missing: "a new volume", EndsSoon: reason == "",
					Reason: cmp.Or(reason, "the nodes add the volume one after another"), Correction: fix})
			}
		}
	}
	return out
}

// simulateInitialSync gives the queued volumes to their nodes, and has them initialized.
func simulateInitialSync(tx *model.Tx, d *model.Definition) (advanced bool) {
	for _, vd := range d.Volumes {
		for _, r := range replica.Replicas(tx.World, d.Name) {
			if stageOf(r, vd.Number) == model.HotAddQueued {
				setStage(tx, r, vd.Number, model.HotAddBlank)
				advanced = true
			}
		}
		disks := replica.ActiveDisks(tx.World, d.Name, vd.Number)
		if h := hotAddOf(tx.World, d, vd); h != nil && !h.hasSource && len(disks) > 0 {
			setStage(tx, sourceAmong(tx.World, disks), vd.Number, model.HotAddInitialize)
			advanced = true
		}
	}
	return advanced
}
