package lifecycle

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// cancelAdvice tells the user how to undo the change, which is possible in every phase.
func cancelAdvice(r *model.Resource) string {
	option := "--diskless"
	if replica.IsRemovingDisk(r) {
		option = "--default-storage-pool"
		if len(r.Volumes) > 0 {
			option = "--storage-pool " + r.Volumes[0].Pool
		}
	}
	return "The change can be canceled with 'resource toggle-disk " + r.Node + " " + r.Definition + " " + option + "'."
}

func toggleWaits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if r.Toggle != model.ToggleNone && r.Deleting == nil {
			wait := toggleWait(w, r)
			wait.Node, wait.EndsSoon = r.Node, replica.OfflineSoleDisk(w, r) == ""
			out = append(out, wait)
		}
	}
	return out
}

func toggleWait(w *model.World, r *model.Resource) operation.Wait {
	howToCancel := cancelAdvice(r)
	howToConnect := "Start the nodes, or repair the connection with the help of 'holdfast doctor'. " + howToCancel
	switch r.Toggle {
	case model.ToggleAddRequested:
		if node := replica.OfflineSoleDisk(w, r); node != "" {
			return operation.Wait{
				Missing:    "the disk is waiting for node '" + node + "', which has the only disk and is offline",
				Reason:     "new disks must not be able to outvote a disk that may be running without quorum",
				Correction: describe.OfflineCorrection(w, node) + " " + howToCancel,
			}
		}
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
		if b := replica.UnseenWrites(w, r); b != nil {
			return operation.Wait{Missing: "the disk is retained for now", Reason: b.Cause,
				Correction: b.Correction + " " + howToCancel}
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
