package operation

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Render converts an operation of this kind to its API form.
func (k Kind) Render(w *model.World, op *model.Operation) v1.Operation {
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
	if op.Effect != "" {
		out.Phase = "taking the snapshot"
	} else if k.Phase != nil {
		out.Phase = k.Phase(w, op)
		if k.Progress != nil {
			out.Progress = k.Progress(w, op)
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
