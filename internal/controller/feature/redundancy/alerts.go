package redundancy

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func alerts() health.Checks {
	return health.Checks{
		Resource: func(f *health.Collector, d *model.Definition, h health.Health) {
			checkMigrations(f, d, h)
			checkStalledMove(f, d)
		},
		Cluster: func(f *health.Collector) {
			for n := range f.World.Nodes.All {
				if n.Evacuating && n.Type.HasSatellite() && n.Deleting == nil {
					checkEvacuation(f, n)
				}
			}
		},
	}
}

// checkEvacuation reports the resources that remain on an evacuating node. The controller retries
// automatically, but may never succeed without more space, another node, or a user releasing the volume.
func checkEvacuation(f *health.Collector, n *model.Node) {
	checkRemainingSnapshots(f, n)
	for r := range f.World.ResourcesOn(n.Name) {
		d, ok := f.World.Definitions.Get(r.Definition)
		deleting := !ok || d.Deleting != nil || r.Deleting != nil
		if deleting || awaitsRelease(f.World, r) || r.IsCopying() {
			continue
		}
		if !model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
			addImmovable(f, n, r)
			continue
		}
		unmet := d.UnmetNeed
		if unmet == nil {
			continue
		}
		f.Add("evacuation "+n.Name, r.Definition, func() v1.Alert {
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
func addImmovable(f *health.Collector, n *model.Node, r *model.Resource) {
	f.Add("evacuation unreplicated "+n.Name, r.Definition, func() v1.Alert {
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
func checkRemainingSnapshots(f *health.Collector, n *model.Node) {
	for _, s := range snapshotting.LiveOnNode(f.World, n.Name) {
		if isFollowing(f.World, s, n.Name) || snapshotting.IsTemporary(f.World, s) {
			continue
		}
		f.Add("evacuation snapshots "+n.Name, "", func() v1.Alert {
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
func checkMigrations(f *health.Collector, d *model.Definition, h health.Health) {
	if d.Moves != nil {
		return
	}
	for m := range h.Members {
		from := m.Props[replica.KeyMigrateFrom]
		if from == "" || h.Replicas.On(m.Node) != health.ReplicaHealthy {
			continue
		}
		if source, ok := f.World.Resources.Get(d.Name, from); !ok || !replica.IsInUse(f.World, source) {
			continue
		}
		f.Add("migration "+model.Key(from), d.Name, func() v1.Alert {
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

// checkStalledMove raises an alert for a move that has been unable to proceed for some time.
func checkStalledMove(f *health.Collector, d *model.Definition) {
	if d.Moves == nil || !d.Moves.Stalled {
		return
	}
	f.Add("move "+d.Moves.Operation+d.Moves.Blocked, d.Name, func() v1.Alert {
		alert := v1.Alert{Kind: v1.AlertOperation, Severity: v1.AlertWarning, Message: "A move of replicas is stalled.",
			Cause:      d.Moves.Blocked,
			Correction: "The move continues when you have fixed the cause. You can also cancel it.",
			Command:    "holdfast operation cancel " + d.Moves.Operation, Since: d.Moves.BlockedSince.UnixMilli()}
		if m := d.RunningMove(); m.ByPolicy {
			alert.Correction = "The move continues when you have fixed the cause. To use another node, delete the " +
				"new replica on " + m.To.Node + "."
			alert.Command = "holdfast explain resource " + d.Name
		}
		return alert
	})
}
