// Package backingup is the workflow that creates, restores and verifies backups at remotes, and moves
// snapshots between nodes. Package effects takes the steps, because they require I/O. Each phase is stored in a
// transfer before any work is done for it, and is resumed after a controller restart.
package backingup

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow returns the workflow for registration in package all.
func Workflow() operation.Workflow {
	return operation.Workflow{Name: "ship backups", Advance: advance, DependsOnOnline: true, Waits: waits,
		Kinds: kinds()}
}

func waits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for t := range w.Transfers.Under(d.Name) {
		if !t.Active() || t.Kind == model.TransferMove {
			continue
		}
		wait := operation.Wait{
			Object:  describeObject(t),
			Desired: desiredState(t.Kind),
			Missing: "its completion",
			Reason:  DescribePhase(w, t),
		}
		if t.Phase != model.TransferCleaning && t.Kind != model.TransferDelete {
			wait.Correction = "'backup list " + t.Remote + "' shows the progress; 'backup abort " + t.Remote + " " +
				t.Definition + "' stops it."
		}
		out = append(out, wait)
	}
	return out
}

func describeObject(t *model.Transfer) string {
	if t.Backup == "" {
		return "backup of '" + t.Definition + "' at remote '" + t.Remote + "'"
	}
	return "backup '" + t.Backup + "' at remote '" + t.Remote + "'"
}

func desiredState(kind model.TransferKind) string {
	switch kind {
	case model.TransferBackup:
		return "to be created"
	case model.TransferRestore:
		return "to be restored"
	case model.TransferVerify:
		return "to be verified"
	case model.TransferRestoreTest:
		return "to be test-restored"
	}
	return "to be removed"
}

// IsLocked reports whether a transfer is waiting for the master passphrase, which protects the bucket's keys.
func IsLocked(w *model.World, t *model.Transfer) bool {
	_, unlocked := w.MasterKey()
	needsBucket := t.Phase == model.TransferRunning && t.To == nil && t.From == nil
	return needsBucket && !unlocked
}

// RetryOf returns the failed attempts of a transfer in its current phase, or nil.
func RetryOf(w *model.World, t *model.Transfer) *model.Retry {
	if op, ok := w.Operations.Get(t.Operation); ok && op.Retry != nil && op.Retry.Phase == t.Phase {
		return op.Retry
	}
	return nil
}

// DescribePhase describes the current phase of a transfer.
func DescribePhase(w *model.World, t *model.Transfer) string {
	if IsLocked(w, t) {
		return "it is waiting for the master passphrase; run 'encryption enter-passphrase'"
	}
	if retry := RetryOf(w, t); retry != nil {
		return fmt.Sprintf("retrying, because attempt %d failed: %s", retry.Attempts, retry.Cause)
	}
	switch t.Phase {
	case model.TransferPreparing:
		return "snapshot '" + t.Snapshot + "' is being taken for it"
	case model.TransferQueued:
		return "it is waiting for a free node"
	case model.TransferRunning:
		if t.Kind == model.TransferDelete {
			return "the objects are being deleted from the remote"
		}
		if !w.Online(t.Node) {
			return "node '" + t.Node + "' is offline"
		}
		return "node '" + t.Node + "' is transferring the data"
	case model.TransferReplacing, model.TransferRestoring:
		return "the data is on node '" + t.Node + "', and replicas are being created from it"
	}
	return "it did not complete and is being cleaned up: " + t.Problem
}
