// Package backingup is the flow by which backups are made, restored and checked at remotes. Package
// shipper takes the steps, since they need the remote; each phase is stored as a transfer before
// anything is done for it, and is taken up again after a restart of the controller.
package backingup

import (
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "ship backups", Waits: waits}
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for t := range w.Transfers.Under(d.Name) {
		if !t.Active() {
			continue
		}
		wait := workflow.Wait{Object: object(t), Wanted: wanted(t.Kind), Missing: "its end", Why: phase(t)}
		if t.Phase != model.TransferCleaning && t.Kind != model.TransferDelete {
			wait.Fix = "'backup list " + t.Remote + "' shows how far it is; 'backup abort " + t.Remote + " " + t.Definition + "' stops it."
		}
		out = append(out, wait)
	}
	return out
}

func object(t *model.Transfer) string {
	if t.Backup == "" {
		return "backup of '" + t.Definition + "' at remote '" + t.Remote + "'"
	}
	return "backup '" + t.Backup + "' at remote '" + t.Remote + "'"
}

func wanted(kind model.TransferKind) string {
	switch kind {
	case model.TransferBackup:
		return "to be made"
	case model.TransferRestore:
		return "to be restored"
	case model.TransferVerify:
		return "to be checked"
	case model.TransferDrill:
		return "to be restored on trial"
	}
	return "to be removed"
}

// phase says what happens now.
func phase(t *model.Transfer) string {
	switch t.Phase {
	case model.TransferPreparing:
		return "snapshot '" + t.Snapshot + "' is being taken for it"
	case model.TransferQueued:
		return "it waits for a free node"
	case model.TransferMoving:
		return "node '" + t.Node + "' is working on it"
	case model.TransferReplacing, model.TransferRestoring:
		return "the data is on node '" + t.Node + "', and replicas are made of it"
	}
	return "what is left of it is being removed: " + t.Problem
}
