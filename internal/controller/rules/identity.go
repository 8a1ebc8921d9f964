package rules

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// adoptIdentities gives volumes that are taken over from LINSTOR the UUID that their devices already carry,
// before anything is tagged with a different UUID. It also records the identifiers that the layers report.
func adoptIdentities(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.TakeOver }) {
			continue
		}
		st, ok := replica.CurrentStatus(tx.World, r)
		if !ok {
			continue
		}
		next := *r
		next.Volumes = slices.Clone(r.Volumes)
		for i, v := range r.Volumes {
			vs, ok := st.Volume(v.Number)
			if !ok || !v.TakeOver {
				continue
			}
			for key, id := range vs.LayerIDs {
				next.LayerIDs = replica.WithProp(next.LayerIDs, key, id)
			}
			if vs.Identity != "" {
				next.Volumes[i].UUID = vs.Identity
				updateSnapshotSources(tx, d.Name, v.UUID, vs.Identity)
			}
		}
		sameUUIDs := slices.EqualFunc(next.Volumes, r.Volumes, func(a, b model.Volume) bool { return a.UUID == b.UUID })
		if !sameUUIDs || !maps.Equal(next.LayerIDs, r.LayerIDs) {
			tx.PutResource(&next)
		}
	}
}

// updateSnapshotSources updates the snapshots of a volume to refer to its new UUID.
func updateSnapshotSources(tx *model.Tx, definition, from, to string) {
	for _, s := range slices.Collect(tx.Snapshots.Under(definition)) {
		next, changed := *s, false
		next.Nodes = slices.Clone(s.Nodes)
		for i, n := range s.Nodes {
			next.Nodes[i].Devices = slices.Clone(n.Devices)
			for j, dev := range n.Devices {
				if dev.Source == from && from != to {
					next.Nodes[i].Devices[j].Source, changed = to, true
				}
			}
		}
		if changed {
			tx.PutSnapshot(&next)
		}
	}
}
