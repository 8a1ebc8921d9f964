package toggling

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/joining"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// takeBack says that every phase of the change can be undone.
const takeBack = "The change can be taken back with 'resource toggle-disk'."

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if r.Toggle != model.ToggleNone && r.Deleting == nil {
			wait := waitOf(w, r)
			wait.Node, wait.Soon = r.Node, true
			out = append(out, wait)
		}
	}
	return out
}

func waitOf(w *model.World, r *model.Resource) workflow.Wait {
	switch r.Toggle {
	case model.ToggleAddRequested:
		if missing, why, _ := joining.Awaits(w, r); missing != "" {
			return workflow.Wait{Missing: "the disk " + missing, Why: why, Fix: takeBack}
		}
		if few := replica.Outvoted(w, r); len(few) > 0 && !membership.Announced(r) {
			return workflow.Wait{Missing: "the disk waits until the replica is connected with " + describe.NodeNames(few),
				Why: "too few others are there: the vote of a disk that is not there yet would take the quorum away", Fix: takeBack}
		}
		return workflow.Wait{Missing: "the disk is about to be made", Fix: takeBack}
	case model.ToggleAdding:
		return workflow.Wait{Missing: "the disk is being made", Why: "DRBD does not use it yet", Fix: takeBack}
	case model.ToggleRemoveRequested:
		if replica.OtherUpToDate(w, r.Definition, r.Node) == nil {
			return workflow.Wait{Missing: "the disk stays for now", Why: "no other replica is up to date: it may be the only good copy",
				Fix: "It goes on by itself when another replica is up to date. " + takeBack}
		}
		return workflow.Wait{Missing: "the disk stays for now", Why: "another replica is letting go of its disk, and they go one after the other"}
	}
	return workflow.Wait{Missing: "the storage is being removed", Why: "the satellite has not reported it gone yet"}
}
