package render

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	flows "github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/backingup"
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
	out := v1.Operation{
		ID:        op.ID,
		Kind:      op.Kind,
		Subject:   op.Subject,
		Resources: op.Resources,
		Requester: op.Requester,
		State:     op.State(),
		Started:   op.Started.UnixMilli(),
		Warnings:  op.Warnings,
		Alert:     op.RaisesAlert(),
	}
	if !op.Canceled {
		out.Problem = op.Problem
	}
	if !op.Running() {
		out.Ended = op.Ended.UnixMilli()
		return out
	}
	if p, ok := progress[op.Transfer]; ok {
		out.Progress = &p
	}
	if t, ok := w.Transfers.Get(op.Resources[0], op.Transfer); ok && backingup.RetryOf(w, t) != nil {
		out.Attempts, out.NextAttempt, out.Progress = op.Retry.Attempts, op.Retry.Next.UnixMilli(), nil
	}
	if op.Effect != "" {
		out.Phase = "taking the snapshot"
	} else if kind, _ := flows.Kind(op.Kind); kind.Phase != nil {
		out.Phase = kind.Phase(w, op)
		if kind.Progress != nil {
			out.Progress = kind.Progress(w, op)
		}
	}
	if out.Progress != nil {
		out.Progress.Kind = op.Kind
	}
	if op.Canceled || op.Problem != nil {
		out.Phase = "being undone; " + out.Phase
	}
	return out
}
