package lifecycle

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// howToCancel tells the user that the change can be undone in every phase.
const howToCancel = "The change can be canceled with 'resource toggle-disk'."

const howToConnect = "Start the nodes, or repair the connection with the help of 'holdfast doctor'. " + howToCancel

func toggleWaits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if r.Toggle != model.ToggleNone && r.Deleting == nil {
			wait := toggleWait(w, r)
			wait.Node, wait.EndsSoon = r.Node, true
			out = append(out, wait)
		}
	}
	return out
}

func toggleWait(w *model.World, r *model.Resource) operation.Wait {
	switch r.Toggle {
	case model.ToggleAddRequested:
		if missing, reason, _ := DescribeBlockers(w, r); missing != "" {
			return operation.Wait{Missing: "the disk " + missing, Reason: reason, Correction: howToCancel}
		}
		if from, to := replica.AwaitedConnection(w, r); from != "" && !membership.IsDiskVisible(r) {
			return operation.Wait{
				Missing:    "the disk is waiting until node '" + to + "' is connected to node '" + from + "'",
				Reason:     "the I/O of the only disk must not depend on votes that are not present",
				Correction: howToConnect,
			}
		}
		if atRisk := replica.NodesLosingQuorum(w, r); len(atRisk) > 0 && !membership.IsDiskVisible(r) {
			return operation.Wait{
				Missing:    "the disk is waiting until the replica is connected to " + describe.NodeNames(atRisk),
				Reason:     "counting a disk that is not present yet could cause a loss of quorum",
				Correction: howToCancel,
			}
		}
		if node := replica.NodeWithoutQuorumSetting(w, r); node != "" {
			return operation.Wait{
				Missing: "the disk is waiting until node '" + node + "' uses quorum",
				Reason: "that node must be online and connected to a majority of the disks; " +
					"without quorum there, both sides of a partition could write",
				Correction: howToConnect,
			}
		}
		return operation.Wait{Missing: "the disk is about to be created", Correction: howToCancel}
	case model.ToggleAdding:
		return operation.Wait{
			Missing:    "the disk is being created",
			Reason:     "DRBD has not attached it yet",
			Correction: howToCancel,
		}
	case model.ToggleRemoveRequested:
		if replica.OtherUpToDate(w, r.Definition, r.Node) == nil {
			return operation.Wait{
				Missing:    "the disk is retained for now",
				Reason:     "no other replica is UpToDate, so this may be the only replica with valid data",
				Correction: "The removal continues automatically once another replica is UpToDate. " + howToCancel,
			}
		}
		return operation.Wait{
			Missing: "the disk is retained for now",
			Reason:  "another replica is removing its disk, and disks are removed one at a time",
		}
	}
	return operation.Wait{
		Missing: "the storage is being removed",
		Reason:  "the satellite has not reported its deletion yet",
	}
}
