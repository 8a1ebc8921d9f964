package alerts

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// evacuation tells which resources stay on a node that is to be empty. The controller tries
// again by itself, but may do so for ever: what is missing is space, a node, or that somebody
// lets go of a volume.
func (f *finder) evacuation(n *model.Node) {
	f.stayingSnapshots(n)
	for r := range f.w.ResourcesOn(n.Name) {
		if d, ok := f.w.Definitions.Get(r.Definition); !ok || d.Deleting != nil || r.Deleting != nil || leaving(f.w, r) {
			continue
		}
		if !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			f.immovable(n, r)
			continue
		}
		f.add("evacuation "+n.Name, r.Definition, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: n.Name, Message: "Node " + n.Name + " is being evacuated, and does not get empty.",
				Cause:      "there is no place for what is left on it, or it is in use there",
				Correction: "Add storage or a node, or use the volumes elsewhere; the evacuation then goes on by itself.", Command: "holdfast explain resource " + r.Definition}
		})
	}
}

// immovable reports a resource without DRBD on a node that is evacuated: it is never moved.
func (f *finder) immovable(n *model.Node, r *model.Resource) {
	f.add("evacuation unreplicated "+n.Name, r.Definition, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: n.Name,
			Message: "Node " + n.Name + " is being evacuated, and has volumes that cannot be moved.",
			Cause:   "their layer list has no DRBD, so an evacuation cannot copy their data",
			Correction: "Copy the data to another node, for example with 'backup ship @local RESOURCE NEW " +
				"--source-node " + n.Name + " --target-node NODE', then delete the resource on " + n.Name + ".",
			Command: "linstor resource list -n " + n.Name}
	})
}

// leaving tells whether a replica is on its way from its node.
func leaving(w *model.World, r *model.Resource) bool {
	return r.Toggle != model.ToggleNone || replica.MigratesTo(replica.Replicas(w, r.Definition), r.Node) != nil
}

// stayingSnapshots reports the snapshots on a node that is evacuated: they are not moved.
func (f *finder) stayingSnapshots(n *model.Node) {
	for _, s := range snapshotting.KeptOn(f.w, n.Name) {
		f.add("evacuation snapshots "+n.Name, "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: n.Name,
				Message: "Node " + n.Name + " is being evacuated, and still has snapshots.",
				Cause:   "snapshots such as " + s.Name + " of " + s.Definition + " are not moved",
				Correction: "Back up those that you need, then delete them with 'snapshot delete RESOURCE SNAPSHOT " +
					"-n " + n.Name + "'.",
				Command: "linstor snapshot list -n " + n.Name}
		})
	}
}

// migrations reports a migration, such as that of an evacuation, that has copied all data and cannot
// finish because the source is in use.
func (f *finder) migrations(d *model.Definition, h Health) {
	for _, m := range h.members {
		from := m.Props[replica.KeyMigrateFrom]
		if from == "" || h.Copies[m.Node] != CopyGood {
			continue
		}
		if source, ok := f.w.Resources.Get(d.Name, from); !ok || !replica.InUse(f.w, source) {
			continue
		}
		f.add("migration "+model.Key(from), d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: from,
				Message: "A replica cannot be moved off node " + from + ".", Cause: "it is in use there",
				Correction: "Stop using the volume on " + from + "; the replica is then removed automatically.",
				Command:    "holdfast explain resource " + d.Name}
		})
	}
}
