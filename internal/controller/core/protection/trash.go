package protection

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// TrashRetentionHours returns how long a resource is kept after its deletion, or 0.
func TrashRetentionHours(w *model.World, d *model.Definition) int {
	return prop.Int(prop.KeyTrashRetention, 0, w.Scope(d).DefinitionOptions()...)
}
