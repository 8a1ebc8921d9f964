package alerts

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkTrashed raises an alert if the last disk of a resource is in the trash, and reports whether it did.
func (f *collector) checkTrashed(d *model.Definition) bool {
	if d.DataLost == nil || d.Truncated || d.Deleting != nil {
		return false
	}
	for e := range f.w.Trash.All {
		if e.Definition.UUID != d.UUID {
			continue
		}
		f.add("trashed", d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertCritical,
				Message: "No node has a diskful replica.", Cause: "the last replica was deleted, and is in the trash",
				Correction: "Restore it before it is purged, or delete the resource definition.",
				Command:    "holdfast trash list"}
		})
		return true
	}
	return false
}
