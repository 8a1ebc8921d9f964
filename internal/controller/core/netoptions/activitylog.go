package netoptions

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	keyExtents = "DrbdOptions/Disk/al-extents"
	// extentsDefault is the size that DRBD uses if none is set.
	extentsDefault = "1237"
)

// CheckActivityLogs rejects a change that resizes the activity log of a resource in use. With DRBD 9.3.3, a Secondary
// that does so under load hangs until it is rebooted.
func CheckActivityLogs(tx *model.Tx) error {
	for _, r := range touchedReplicas(tx) {
		old, isResized := previousExtents(tx, r)
		if !isResized {
			continue
		}
		for user := range tx.Resources.Under(r.Definition) {
			if replica.IsInUse(tx.World, user) {
				return apierror.New(v1.FailInvalidProp, "Property '%s' of resource '%s' cannot be changed now.",
					keyExtents, r.Definition).
					Because("node '%s' uses it, and DRBD can hang if its activity log is resized", user.Node).
					Fix("Stop using it first. To change only other resources, keep its value with "+
						"'resource-definition set-property %s %s %s'.", r.Definition, keyExtents, old).
					Ref("RscDfn", r.Definition)
			}
		}
	}
	return nil
}

func touchedReplicas(tx *model.Tx) (out []*model.Resource) {
	if tx.Props()[keyExtents] != tx.Base().Props()[keyExtents] {
		return slices.Collect(tx.Resources.All)
	}
	for _, name := range tx.Touched().Definitions {
		out = tx.Resources.AppendUnder(out, name)
	}
	for _, node := range tx.Touched().DirectNodes {
		out = slices.AppendSeq(out, tx.ResourcesOn(node))
	}
	return out
}

// previousExtents returns the old size of an activity log of r that the transaction resizes.
func previousExtents(tx *model.Tx, r *model.Resource) (extents string, isResized bool) {
	old, existed := tx.Base().Resources.Get(r.Definition, r.Node)
	if !existed || old.DRBD == nil || !replica.HasActiveDisk(old) {
		return "", false
	}
	for _, v := range old.Volumes {
		before, after := extentsOf(tx.Base(), old, v.Number), extentsOf(tx.World, r, v.Number)
		if after != "" && before != after {
			return before, true
		}
	}
	return "", false
}

// extentsOf returns "" if the replica has no such volume.
func extentsOf(w *model.World, r *model.Resource, number int) string {
	d, _ := w.Definitions.Get(r.Definition)
	vd, isDefined := d.Volume(number)
	v, exists := r.Volume(number)
	if !isDefined || !exists {
		return ""
	}
	scope := w.ExtendScopeToVolume(w.AddVolumeDefinition(w.ReplicaScope(d, r), &vd), &v)
	value, _ := prop.Get(keyExtents, scope.DiskOptions()...)
	return cmp.Or(value, extentsDefault)
}
