package snapshotting

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// TransferUsing returns the backup transfer that needs a snapshot, or nil.
func TransferUsing(w *model.World, s *model.SnapshotDefinition) *model.Transfer {
	for t := range w.Transfers.Under(s.Definition) {
		isBase := t.Phase == model.TransferRunning && t.BaseSnapshot != "" &&
			model.Key(t.BaseSnapshot) == model.Key(s.Name)
		inProgress := t.Active() && t.Phase != model.TransferCleaning
		if inProgress && (t.SnapshotUUID == s.UUID || isBase) {
			return t
		}
	}
	return nil
}
