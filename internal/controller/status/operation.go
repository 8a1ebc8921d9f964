package status

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Operations returns all operations, newest first. progress holds the progress of the transfers by ID.
func Operations(w *model.World, progress map[string]v1.BackupProgress) []v1.Operation {
	out := make([]v1.Operation, 0, w.Operations.Len())
	for _, op := range slices.SortedStableFunc(w.Operations.All, func(a, b *model.Operation) int {
		return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(b.Rev, a.Rev))
	}) {
		out = append(out, Operation(w, op, progress))
	}
	return out
}

// Operation converts an operation to its API form.
func Operation(w *model.World, op *model.Operation, progress map[string]v1.BackupProgress) v1.Operation {
	kind, _ := all.Kind(op.Kind)
	out := kind.Render(w, op)
	if !op.Running() {
		return out
	}
	if t, ok := w.Transfers.Get(op.Resources[0], op.Transfer); ok && backingup.RetryOf(w, t) != nil {
		out.Attempts, out.NextAttempt = op.Retry.Attempts, op.Retry.Next.UnixMilli()
	} else if p, ok := progress[op.Transfer]; ok && kind.Progress == nil {
		p.Kind = op.Kind
		out.Progress = &p
	}
	return out
}
