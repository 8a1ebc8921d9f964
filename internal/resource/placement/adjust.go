package placement

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/model"
	"github.com/holdfast-storage/holdfast/internal/resource/replica"
)

// skipAdjust reports whether new disks of a resource would be blank instead of replicas of its data. It
// returns a warning if the filter asks for more disks than there are.
func skipAdjust(w *model.World, d *model.Definition, over *v1.AutoSelectFilter) (rcs []v1.ApiCallRc, skip bool) {
	rc := v1.ApiCallRc{RetCode: v1.WarnInvalidConfig, Message: "No disk is added to resource '" + d.Name + "'.",
		ObjRefs: map[string]string{"RscDfn": d.Name}}
	if d.DataLost != nil {
		rc.Cause = "Its last disk was deleted or lost, so a new disk would be empty."
		rc.Correction = "Restore a backup or a snapshot, or create empty disks with '" +
			replica.PlaceCommand(w, d) + "'."
		return []v1.ApiCallRc{rc}, true
	}
	disks := 0
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful {
			disks++
		}
	}
	if disks == 0 || replica.CanReplicate(w, d) {
		return nil, false
	}
	filter, err := FilterFor(w, d, over)
	if err != nil {
		return nil, false // Autoplace reports it.
	}
	more := filter.AdditionalPlaceCount != nil && *filter.AdditionalPlaceCount > 0
	if !more && (filter.PlaceCount == nil || *filter.PlaceCount >= 0 && int(*filter.PlaceCount) <= disks) {
		return nil, true
	}
	rc.Cause = "Its layer list has no DRBD, so a new disk would be empty and not a replica."
	rc.Correction = "For redundancy, clone it with 'resource-definition clone " + d.Name +
		" NEW --node NODE --layer-list drbd,storage', then add replicas."
	return []v1.ApiCallRc{rc}, true
}
