package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// takeIdentities gives volumes that are taken over from LINSTOR the UUID that their devices bear
// already, before anything is marked with a different UUID.
func takeIdentities(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.TakeOver }) {
			continue
		}
		st, ok := replica.Reported(tx.World, r)
		if !ok {
			continue
		}
		next := *r
		next.Volumes = slices.Clone(r.Volumes)
		for i, v := range r.Volumes {
			if vs, ok := st.Volume(v.Number); ok && v.TakeOver && vs.Identity != "" {
				next.Volumes[i].UUID = vs.Identity
				renameSource(tx, d.Name, v.UUID, vs.Identity)
			}
		}
		if !slices.EqualFunc(next.Volumes, r.Volumes, func(a, b model.Volume) bool { return a.UUID == b.UUID }) {
			tx.PutResource(&next)
		}
	}
}

// renameSource lets snapshots of a volume know it by its new identity.
func renameSource(tx *model.Tx, definition, from, to string) {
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
