package snapshotting

import "github.com/holdfast-storage/holdfast/internal/shared/model"

// Shipping is the transfer of a backup that needs a snapshot; nil for none.
func Shipping(w *model.World, s *model.SnapshotDefinition) *model.Transfer {
	for t := range w.Transfers.Under(s.Definition) {
		base := t.Phase == model.TransferMoving && t.BaseSnapshot != "" && model.Key(t.BaseSnapshot) == model.Key(s.Name)
		if t.Active() && t.Phase != model.TransferCleaning && (t.SnapshotUUID == s.UUID || base) {
			return t
		}
	}
	return nil
}
