package backingup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A batch is an operation that waits for the restores of many resources. Each of them also has its own operation.
const (
	batchKindName = "restore-all"
	// maxWarnings bounds the size of an operation's record.
	maxWarnings = 100
)

func batchKind() operation.Kind {
	return operation.Kind{Name: batchKindName, Step: stepBatch, Undo: func(*model.Tx, *model.Operation) {},
		Cancel: cancelBatch, Phase: func(w *model.World, op *model.Operation) string {
			left := slices.DeleteFunc(activeInBatch(w, op.ID),
				func(t *model.Transfer) bool { return !IsDownloading(t) })
			return fmt.Sprintf("%d of %d resources remain to be downloaded", len(left), op.Params.Batch.Total)
		}}
}

// StartBatch starts the operation for the transfers whose Batch is id. failed names the resources without a transfer.
func StartBatch(tx *model.Tx, id, remote string, transfers int, failed []string) {
	operation.Start(tx, model.Operation{ID: id, Kind: batchKindName, Resources: []string{""}, Background: true,
		Subject: "resources from " + remote,
		Params:  model.OperationParams{Batch: model.BatchParams{Total: transfers + len(failed), Failed: failed}}})
}

// Warn adds a warning to an operation, if it is running.
func Warn(tx *model.Tx, id string, rc v1.ApiCallRc) {
	operation.Update(tx, id, func(op *model.Operation) {
		if len(op.Warnings) < maxWarnings {
			op.Warnings = append(slices.Clip(op.Warnings), rc)
		}
	})
}

// recordInBatch counts the result of a transfer, whose own record may be deleted before the batch ends.
func recordInBatch(tx *model.Tx, t *model.Transfer) {
	operation.Update(tx, t.Batch, func(op *model.Operation) {
		if batch := &op.Params.Batch; t.Problem != "" {
			batch.Failed = append(slices.Clip(batch.Failed), t.Definition)
		} else {
			batch.Succeeded++
		}
	})
}

// IsDownloading reports whether a restore still has data to download.
func IsDownloading(t *model.Transfer) bool {
	return t.Phase == model.TransferQueued || t.Phase == model.TransferRunning
}

func activeInBatch(w *model.World, id string) []*model.Transfer {
	return slices.DeleteFunc(slices.Collect(w.Transfers.All), func(t *model.Transfer) bool {
		return t.Batch != id || !t.Active()
	})
}

func stepBatch(tx *model.Tx, op *model.Operation, _ *operation.EffectResult) (time.Duration, error) {
	if len(activeInBatch(tx.World, op.ID)) > 0 {
		return time.Minute, nil
	}
	var err error
	if batch := op.Params.Batch; batch.Succeeded != batch.Total {
		err = apierror.New(v1.FailUnknownError, "Only %d of %d resources were restored.", batch.Succeeded, batch.Total).
			Because("these have failed: %.1000s", strings.Join(batch.Failed, ", ")).
			Fix("See 'operation list' for the causes. Repeating the command restores only the missing resources.")
	}
	operation.End(tx, op.ID, err)
	return 0, nil
}

// cancelBatch keeps the resources whose download is complete.
func cancelBatch(tx *model.Tx, op *model.Operation) error {
	for _, t := range activeInBatch(tx.World, op.ID) {
		if IsDownloading(t) {
			Fail(tx, t, "it was aborted", true)
		}
	}
	return nil
}
