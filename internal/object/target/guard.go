package target

import (
	"cmp"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/fault"
	"github.com/holdfast-storage/holdfast/internal/model"
	"github.com/holdfast-storage/holdfast/internal/model/prop"
)

// Guard refuses a change, by whichever call, that takes a volume from below a target or lets two
// nodes serve a target at once. What was so before the change does not stand in its way.
func Guard(tx *model.Tx) error {
	for t := range tx.Targets.All {
		if t.Deleting != nil {
			continue
		}
		if why := unfenced(tx.World, t); why != "" && why != unfenced(tx.Base(), t) {
			return fault.New(v1.FailInvalidRequest, "Two nodes could serve the %s at once.", Inline(t.Kind, t.ID)).
				Because("resource '%s' would have %s", t.Definition, why).
				Fix("Keep targets in a resource group with DRBD, quorum and a single Primary.").Ref("RscDfn", t.Definition)
		}
		for _, v := range t.Volumes {
			if volumeGoes(tx.World, t, v.Number) && !volumeGoes(tx.Base(), t, v.Number) {
				return fault.New(v1.FailInUse, "Volume %d of resource '%s' belongs to a target.", v.Number, t.Definition).
					Because("the %s cannot start without it", Inline(t.Kind, t.ID)).
					Fix("Use 'delete-volume' of 'holdfast gateway'.").Ref("RscDfn", t.Definition)
			}
		}
	}
	return nil
}

func volumeGoes(w *model.World, t *model.Target, number int) bool {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok {
		return false
	}
	v, _ := d.Volume(number)
	return v.Deleting != nil
}

// unfenced names the setting for which DRBD would not keep a second node from serving a target;
// empty for none.
func unfenced(w *model.World, t *model.Target) string {
	d, ok := w.Definitions.Get(t.Definition)
	if !ok {
		return ""
	}
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD == nil {
			return "no layer DRBD"
		}
	}
	levels := w.Scope(d).DefinitionOptions()
	if both, _ := prop.Get("DrbdOptions/Net/allow-two-primaries", levels...); strings.EqualFold(both, "yes") {
		return "allow-two-primaries yes"
	}
	if quorum, _ := prop.Get("DrbdOptions/Resource/quorum", levels...); quorum == "" || quorum == "off" || quorum == "1" {
		return "quorum " + cmp.Or(quorum, "unset")
	}
	return ""
}
