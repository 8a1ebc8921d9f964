package alerts

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkEvacuation reports the resources that remain on an evacuating node. The controller retries
// automatically, but may never succeed without more space, another node, or a user releasing the volume.
func (f *collector) checkEvacuation(n *model.Node) {
	f.checkRemainingSnapshots(n)
	for r := range f.w.ResourcesOn(n.Name) {
		d, ok := f.w.Definitions.Get(r.Definition)
		deleting := !ok || d.Deleting != nil || r.Deleting != nil
		if deleting || awaitsRelease(f.w, r) || r.IsCopying() {
			continue
		}
		if !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			f.addImmovable(n, r)
			continue
		}
		unmet := d.UnmetNeed
		if unmet == nil {
			continue
		}
		f.add("evacuation "+n.Name, r.Definition, func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertNode,
				Severity:   v1.AlertWarning,
				Node:       n.Name,
				Message:    "The evacuation of node " + n.Name + " is blocked.",
				Cause:      "resource " + d.Name + ": " + unmet.Cause,
				Correction: cmp.Or(unmet.Correction, "Fix the cause.") + " The evacuation then continues.",
				Command:    "holdfast explain resource " + r.Definition,
			}
		})
	}
}

// addImmovable reports a resource without DRBD on an evacuating node. Such a resource is never moved.
func (f *collector) addImmovable(n *model.Node, r *model.Resource) {
	f.add("evacuation unreplicated "+n.Name, r.Definition, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: n.Name,
			Message: "Node " + n.Name + " is being evacuated, but has volumes that cannot be moved.",
			Cause:   "their layer list has no DRBD, so an evacuation cannot copy their data",
			Correction: "Copy the data to another node, for example with 'backup ship @local RESOURCE NEW " +
				"--source-node " + n.Name + " --target-node NODE', then delete the resource on " + n.Name + ".",
			Command: "holdfast resource list -n " + n.Name}
	})
}

// awaitsRelease reports whether a replica has a replacement, but is in use. checkMigrations covers that.
func awaitsRelease(w *model.World, r *model.Resource) bool {
	return replica.IsInUse(w, r) && replica.MigrationTarget(replica.Replicas(w, r.Definition), r.Node) != nil
}

// checkRemainingSnapshots reports the snapshots on an evacuating node that do not follow their replica.
func (f *collector) checkRemainingSnapshots(n *model.Node) {
	for _, s := range snapshotting.LiveOnNode(f.w, n.Name) {
		if isFollowing(f.w, s, n.Name) || snapshotting.IsTemporary(f.w, s) {
			continue
		}
		f.add("evacuation snapshots "+n.Name, "", func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertNode,
				Severity: v1.AlertWarning,
				Node:     n.Name,
				Message:  "Node " + n.Name + " is being evacuated, but still has snapshots.",
				Cause:    "snapshots such as " + s.Name + " of " + s.Definition + " could not follow their replica",
				Correction: "Back up the snapshots that you need, then delete them with 'snapshot delete RESOURCE " +
					"SNAPSHOT -n " + n.Name + "'.",
				Command: "holdfast snapshot list -n " + n.Name,
			}
		})
	}
}

// checkMigrations reports a migration, for example during an evacuation, that has copied all data but cannot
// finish because the source is in use.
func (f *collector) checkMigrations(d *model.Definition, h Health) {
	if d.Moves != nil {
		return
	}
	for _, m := range h.members {
		from := m.Props[replica.KeyMigrateFrom]
		if from == "" || h.Replicas.On(m.Node) != ReplicaHealthy {
			continue
		}
		if source, ok := f.w.Resources.Get(d.Name, from); !ok || !replica.IsInUse(f.w, source) {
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

// isFollowing reports whether a snapshot is waiting for its replica to move, or for its turn to be transferred.
// Otherwise, it may wait forever, for example because the new replica's pool cannot hold snapshots.
func isFollowing(w *model.World, s *model.SnapshotDefinition, node string) bool {
	if part, _ := s.OnNode(node); !part.Moving {
		return false
	}
	for t := range w.Transfers.Under(s.Definition) {
		if t.Kind == model.TransferMove {
			return true
		}
	}
	r, hasReplica := w.Resources.Get(s.Definition, node)
	return hasReplica && r.Diskless == model.Diskful
}
