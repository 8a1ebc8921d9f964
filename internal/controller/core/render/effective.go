package render

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keySkipDisk is the property that prevents DRBD from attaching the disks of a replica.
const keySkipDisk = "DrbdOptions/SkipDisk"

// effectiveProps returns the inherited properties of a replica that clients read: the effective value, and
// the overridden values from higher levels.
func effectiveProps(w *model.World, d *model.Definition, r *model.Resource) map[string]*v1.EffectivePropertiesMapValue {
	if d == nil || !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		return nil
	}
	in := w.ReplicaScope(d, r)
	// LINSTOR lists only the first volume's pool, and calls the controller's level SATELLITE.
	in.Pools = in.Pools[:min(1, len(in.Pools))]
	in.Controller.Class = "SATELLITE"
	e, ok := prop.Resolve(keySkipDisk, in.PoolAndResourceOptions()...)
	if !ok {
		return nil
	}
	out := &v1.EffectivePropertiesMapValue{PropertyWithDescription: v1.PropertyWithDescription{
		Type:  string(e.Class),
		Value: e.Value,
	}}
	for _, f := range e.Overridden {
		out.Other = append(out.Other, v1.PropertyWithDescription{Type: string(f.Class), Value: f.Value})
	}
	return map[string]*v1.EffectivePropertiesMapValue{keySkipDisk: out}
}
