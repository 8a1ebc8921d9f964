package snapshotting

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// TransferUsing returns the backup transfer that needs a snapshot, or nil.
func TransferUsing(w *model.World, s *model.SnapshotDefinition) *model.Transfer {
	for t := range w.Transfers.Under(s.Definition) {
		if IsUsedBy(s, t) {
			return t
		}
	}
	return nil
}

// IsUsedBy reports whether a transfer needs a snapshot.
func IsUsedBy(s *model.SnapshotDefinition, t *model.Transfer) bool {
	isBase := t.Phase == model.TransferRunning && t.BaseSnapshot != "" && model.Key(t.BaseSnapshot) == model.Key(s.Name)
	inProgress := t.Active() && t.Phase != model.TransferCleaning
	isOriginal := t.OriginalUUID != "" && t.OriginalUUID == s.UUID
	return inProgress && (t.SnapshotUUID == s.UUID || isBase || isOriginal)
}

// IsTemporary reports whether a snapshot exists only until a clone or a scrub is complete.
func IsTemporary(w *model.World, s *model.SnapshotDefinition) bool {
	if s.ForScrub {
		return true
	}
	for op := range w.Operations.All {
		if !op.Running() || len(op.Resources) < 2 || op.Resources[0] != s.Definition {
			continue
		}
		if d, ok := w.Definitions.Get(op.Destination()); ok && d.Clone != nil && d.Clone.Snapshot == s.Name {
			return true
		}
	}
	return false
}
