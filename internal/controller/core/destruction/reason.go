package destruction

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	reasonExpired = "its retention has ended"
	// reasonNone marks a destruction that only a request may cause.
	reasonNone = "no user has requested that"
)

func resourceReason(w *model.World, d *model.Definition) string {
	switch t, isTarget := w.TargetOf(d.Name); {
	case isTarget && t.Deleting != nil:
		return "its gateway target was deleted"
	case d.Rollback != nil:
		return "it is being rolled back"
	case isIncomplete(w, d):
		return "its copy has failed"
	case isEmptyClone(w, d):
		return "the clone has lost its volumes or disks before it was complete"
	}
	return reasonNone
}

func isEmptyClone(w *model.World, d *model.Definition) bool {
	hasVolume := slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Deleting == nil })
	hasData := hasVolume && slices.ContainsFunc(w.Resources.AppendUnder(nil, d.Name), keepsDisk)
	return d.Clone != nil && d.Clone.Copying && !hasData
}

// isIncomplete reports whether a resource is still receiving a block copy, so that it has never been usable.
func isIncomplete(w *model.World, d *model.Definition) bool {
	return slices.ContainsFunc(w.Resources.AppendUnder(nil, d.Name), (*model.Resource).IsCopying)
}

func diskReason(w *model.World, d *model.Definition, r *model.Resource) string {
	switch {
	case isIncomplete(w, d):
		return "its copy has failed"
	case replica.HasFailedDisk(w, r):
		return "it has failed"
	case replica.IsNodeVacating(w, r.Node):
		return "its node is being vacated"
	case r.Props[replica.KeyMigrateFrom] != "" || d.RunningMove().To.Node == r.Node:
		return "the move to it was abandoned"
	case d.Moves != nil || replica.MigrationTarget(replica.Replicas(w, d.Name), r.Node) != nil:
		return "the replica is being moved"
	}
	return "the resource has more replicas than were requested"
}

func snapshotReason(s *model.SnapshotDefinition) string {
	switch {
	case s.Deleting == nil:
		return "other nodes have the snapshot"
	case s.ScheduledAt != nil:
		return reasonExpired
	case s.Safety != nil:
		return "its rollback has ended"
	}
	return "the operation or schedule that took it no longer needs it"
}

func trashReason(tx *model.Tx, e *model.TrashEntry) string {
	if !tx.Now.Before(e.Expires) {
		return reasonExpired
	}
	return "the trash has no room for it, or its storage is gone"
}
