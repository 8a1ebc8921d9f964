package backingup

import (
	"cmp"
	"maps"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func kinds() (out []operation.Kind) {
	for _, k := range []model.TransferKind{model.TransferBackup, model.TransferRestore, model.TransferVerify,
		model.TransferRestoreTest, model.TransferDelete, model.TransferMove} {
		out = append(out, operation.Kind{Name: kindName(k), Step: step, Undo: undo, Cancel: cancel, Phase: phase})
	}
	copying := operation.Kind{Name: kindSnapshotCopy, Step: step, Undo: undo, Cancel: cancel, Phase: phase}
	return append(out, copying, batchKind())
}

// kindName returns the kind of the operation that belongs to a kind of transfer.
func kindName(k model.TransferKind) string {
	if k == model.TransferRestoreTest {
		return "restore-test"
	}
	if k == model.TransferDelete {
		return "delete-backup"
	}
	if k == model.TransferMove {
		return "snapshot-move"
	}
	return string(k)
}

// Start stores a new transfer and starts the operation that tracks it. Both have the same ID, unless
// another cluster has chosen that of the transfer.
func Start(tx *model.Tx, t *model.Transfer) {
	t.Operation = t.ID
	if t.From != nil {
		t.Operation = tx.NewUUID()
	}
	tx.PutTransfer(t)
	op := model.Operation{
		ID:         t.Operation,
		Transfer:   t.ID,
		Kind:       kindName(t.Kind),
		Resources:  []string{t.Definition},
		Subject:    subject(t),
		Background: t.Kind != model.TransferDelete && t.Phase != model.TransferPreparing,
		// The other kinds have the alert "backup", which lasts until the next success.
		NoAlert: t.Kind != model.TransferRestore && t.Kind != model.TransferDelete && t.Kind != model.TransferMove,
	}
	if t.KeepsSource {
		op.Kind = kindSnapshotCopy
	}
	if t.Phase == model.TransferPreparing {
		op.Effect = model.EffectTakeSnapshots
	}
	operation.Start(tx, op)
}

func subject(t *model.Transfer) string {
	switch {
	case t.Kind == model.TransferMove:
		return t.Snapshot + " of " + t.Definition + " from " + t.PreferredNode + " to " + t.NewPart.Node
	case t.From != nil:
		return t.Definition + " from a shipment"
	case t.Kind == model.TransferBackup:
		return t.Definition + " to " + t.Remote
	case t.Kind == model.TransferRestore:
		return t.Definition + " from " + t.Backup + " at " + t.Remote
	}
	return cmp.Or(t.Backup, t.Definition, "objects") + " at " + t.Remote
}

// End ends the operation of a transfer with the transfer's result.
func End(tx *model.Tx, t *model.Transfer) {
	recordInBatch(tx, t)
	operation.Update(tx, t.Operation, func(op *model.Operation) { op.Canceled = t.Aborted && t.Problem != "" })
	if t.Problem == "" {
		operation.End(tx, t.Operation, nil)
		return
	}
	message := "The " + kindName(t.Kind) + " of resource '" + t.Definition + "' failed."
	if t.Kind == model.TransferDelete {
		message = "Not all backups were deleted."
	}
	fix := "Fix the cause and repeat the command."
	if t.Kind == model.TransferMove {
		message = "Snapshot '" + t.Snapshot + "' of resource '" + t.Definition + "' was not moved."
		fix = "Fix the cause and repeat 'node evacuate " + t.PreferredNode + "'."
	}
	if t.KeepsSource {
		message, fix = copyFailure(t), "The other nodes still have it. Take a new snapshot, which includes that node."
	}
	operation.End(tx, t.Operation, apierror.New(v1.FailUnknownError, "%s", message).Because("%s", t.Problem).
		Fix("%s", fix).Ref("Remote", t.Remote))
}

// step queues a backup once its snapshot has been taken. The later phases need the remote and the node.
func step(tx *model.Tx, op *model.Operation, result *operation.EffectResult) (time.Duration, error) {
	if result == nil {
		return 0, nil
	}
	if t, ok := tx.Transfers.Get(op.Resources[0], op.Transfer); ok && t.Phase == model.TransferPreparing {
		next := *t
		next.Phase = model.TransferQueued
		tx.PutTransfer(&next)
	}
	operation.Update(tx, op.ID, func(op *model.Operation) { op.Background = true })
	return 0, snapshotting.CompleteGroup(tx, op.ID, result, op.Resources...)
}

func undo(tx *model.Tx, op *model.Operation) {
	snapshotting.AbortGroup(tx, op)
	if t, ok := tx.Transfers.Get(op.Resources[0], op.Transfer); ok && t.Phase == model.TransferPreparing {
		next := *t
		next.Objects = nil // nothing has been written to the remote
		Fail(tx, &next, operation.ErrorOf(op).Error(), op.Canceled)
	}
}

func cancel(tx *model.Tx, op *model.Operation) error {
	t, _ := tx.Transfers.Get(op.Resources[0], op.Transfer)
	switch {
	case t.Kind == model.TransferDelete:
		return operation.TooLateError(op, "a partly deleted backup cannot be restored")
	case t.Phase == model.TransferCleaning:
		return operation.TooLateError(op, "it has already stopped, and its partial data is being removed")
	case t.Phase == model.TransferRestoring:
		return operation.TooLateError(op, "the download is complete, and replicas are being created from it")
	}
	Fail(tx, t, "it was aborted", true)
	return nil
}

func phase(w *model.World, op *model.Operation) string {
	t, ok := w.Transfers.Get(op.Resources[0], op.Transfer)
	if !ok {
		return ""
	}
	return DescribePhase(w, t)
}

// Fail marks a transfer as failed or aborted. Its partial data is removed before it counts as done.
func Fail(tx *model.Tx, t *model.Transfer, reason string, aborted bool) {
	next := *t
	next.Phase, next.Problem, next.Aborted = model.TransferCleaning, reason, aborted
	tx.PutTransfer(&next)
	status := "Failed"
	if aborted {
		status = "Aborted"
	}
	SetShippingStatus(tx, &next, status)
}

// SetShippingStatus records the status of a transfer in the properties of its snapshot, where clients read
// it.
func SetShippingStatus(tx *model.Tx, t *model.Transfer, status string) {
	if t.Kind != model.TransferBackup && t.Kind != model.TransferRestore {
		return
	}
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID || s.Deleting != nil {
		return
	}
	prefix := SourcePropPrefix(t.Remote)
	if t.Kind == model.TransferRestore {
		prefix = TargetPropPrefix
	}
	next := *s
	next.Props = map[string]string{}
	maps.Copy(next.Props, s.Props)
	next.Props[prefix+"ShippingStatus"] = status
	if t.Kind == model.TransferBackup {
		next.Props[prefix+"BackupTargetRemote"] = t.Remote
		next.Props[prefix+"BackupStartTimestamp"] = strconv.FormatInt(t.Requested.UnixMilli(), 10)
		next.Props[prefix+"SrcNode"] = t.Node
	}
	if t.Schedule != "" {
		next.Props[prefix+KeySchedule] = t.Schedule
	}
	delete(next.Props, prefix+KeyBase) // of an earlier attempt
	if t.BaseSnapshot != "" {
		next.Props[prefix+KeyBase] = t.BaseSnapshot
	}
	tx.PutSnapshot(&next)
}

// Snapshot properties below the prefix of a transfer.
const (
	KeySchedule = "Schedule"
	KeyBase     = "BaseSnapshot"
)

// SourcePropPrefix returns the prefix of the snapshot properties for transfers to a remote.
func SourcePropPrefix(remote string) string { return "BackupShipping/Source/" + remote + "/" }

// TargetPropPrefix is the prefix of the snapshot properties for incoming transfers.
const TargetPropPrefix = "BackupShipping/Target/"
