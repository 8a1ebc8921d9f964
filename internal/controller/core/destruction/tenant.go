package destruction

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// CheckTenant rejects a change by a caller that is restricted to resource groups if it weakens the safeguards of a
// resource, or exposes the deleted data of others. It compares effective values, so it also covers a change of group.
func CheckTenant(tx *model.Tx) error {
	for _, key := range slices.Sorted(maps.Keys(tx.Touched().Definitions)) {
		old, existed := tx.Base().Definitions.Get(key)
		now, exists := tx.Definitions.Get(key)
		if !existed || !exists {
			continue
		}
		if cause := tenantRefusal(tx, old, now); cause != "" {
			return apierror.New(v1.FailAccessDeniedCommand, "Permission denied to change resource '%s'.", now.Name).
				Because("a token that is restricted to resource groups may not %s", cause).
				Fix("Ask a cluster administrator to do this.").Ref("RscDfn", now.Name)
		}
	}
	return nil
}

func tenantRefusal(tx *model.Tx, old, now *model.Definition) string {
	switch {
	case protection.Covers(tx.Base(), old) && !protection.Covers(tx.World, now):
		return "end its delete protection (" + prop.KeyDeleteProtection + ")"
	case protection.TrashRetentionHours(tx.World, now) < protection.TrashRetentionHours(tx.Base(), old):
		return "shorten its time in the trash (" + prop.KeyTrashRetention + ")"
	case growsUnwiped(tx.World, old, now):
		return "grow a thick LVM volume without DRBD or LUKS, because the new space may hold data of deleted volumes"
	}
	return ""
}

// growsUnwiped reports whether a volume grows into extents that its user could read before they can be zeroed.
func growsUnwiped(w *model.World, old, now *model.Definition) bool {
	for r := range w.Resources.Under(now.Name) {
		if r.DRBD != nil || model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			continue
		}
		for _, v := range r.Volumes {
			before, existed := old.Volume(v.Number)
			after, _ := now.Volume(v.Number)
			if existed && after.SizeKiB > before.SizeKiB && desired.WipesNewVolumes(w, r.Node, v.Pool) {
				return true
			}
		}
	}
	return false
}
