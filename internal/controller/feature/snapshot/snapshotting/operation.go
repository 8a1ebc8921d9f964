package snapshotting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const kindName = "snapshot"

func kind() operation.Kind { return operation.Kind{Name: kindName, Step: step, Undo: AbortGroup} }

// Start starts the operation that takes the requested snapshots of a group.
func Start(tx *model.Tx, group string, snapshots ...v1.Snapshot) {
	op := model.Operation{ID: group, Kind: kindName, Effect: model.EffectTakeSnapshots}
	var names []string
	for _, in := range snapshots {
		s, _ := tx.Snapshots.Get(in.ResourceName, in.Name)
		names = append(names, s.Definition+" as "+s.Name)
		if !slices.Contains(op.Resources, s.Definition) {
			op.Resources = append(op.Resources, s.Definition)
		}
	}
	op.Subject = strings.Join(names, ", ")
	operation.Start(tx, op)
}

func step(tx *model.Tx, op *model.Operation, result *operation.EffectResult) (time.Duration, error) {
	if result == nil {
		return 0, nil
	}
	if err := CompleteGroup(tx, op.ID, result, op.Resources...); err != nil {
		return 0, err
	}
	operation.End(tx, op.ID, nil)
	return 0, nil
}

// CompleteGroup records that the snapshots of a group have been taken. It fails if the snapshot of one of the
// resources was deleted in the meantime.
func CompleteGroup(tx *model.Tx, group string, result *operation.EffectResult, resources ...string) error {
	snapshots := InGroup(tx.World, group)
	for _, name := range resources {
		if !slices.ContainsFunc(snapshots, func(s *model.SnapshotDefinition) bool {
			return s.Definition == name && s.Deleting == nil
		}) {
			return apierror.New(v1.FailNotFoundSnapshot, "The snapshot of resource '%s' was not created.", name).
				Because("it was deleted while it was being taken").Fix("Repeat the command.").Ref("RscDfn", name)
		}
	}
	for _, s := range snapshots {
		next := *s
		next.Consistency = cmp.Or(result.Consistency[model.Key(s.Definition)], v1.ConsistencyCrash)
		if len(s.Volumes) > 1 && slices.Contains(result.NotAtomic, s.Definition) {
			next.Consistency = v1.ConsistencyPerVolume
		}
		MarkComplete(tx, &next)
	}
	if result.Simulated {
		return nil
	}
	rc := consistencyRC(result)
	tx.Note(rc)
	if rc.RetCode.IsWarning() {
		operation.Update(tx, group, func(op *model.Operation) { op.Warnings = append(slices.Clip(op.Warnings), rc) })
	}
	return nil
}

// AbortGroup deletes the snapshots that an operation has requested but not completed. Their existing parts are
// not consistent with each other.
func AbortGroup(tx *model.Tx, op *model.Operation) {
	for _, s := range InGroup(tx.World, op.ID) {
		Abort(tx, s)
	}
}

// consistencyRC returns a message that states whether all snapshots of a request were taken at the same point
// in time.
func consistencyRC(result *operation.EffectResult) v1.ApiCallRc {
	rc := v1.ApiCallRc{RetCode: v1.Created, Message: "All volumes were snapshotted at the same point in time."}
	if result.CopiedInUse {
		rc = v1.ApiCallRc{
			RetCode: v1.MaskWarn,
			Message: "The snapshot is only crash-consistent: a mounted ext4 or XFS file system was synced but not " +
				"frozen, and what applications had not written yet is missing.",
			Cause: "The volume is in use, and its pool has no reflinks, so the snapshot is a full copy.",
			Correction: "Unmount the volume before a snapshot, or store it on btrfs, on XFS with reflink=1, " +
				"or in a pool of another kind.",
		}
	}
	if result.FreezeError != "" {
		rc = v1.ApiCallRc{
			RetCode: v1.MaskWarn,
			Message: "A file system was not frozen, so the snapshot contains only the data that had been synced.",
			Cause:   result.FreezeError,
			Correction: "Take the snapshot again, with a higher Snapshot/MaxPause if the freeze timed out. " +
				"Snapshot/FreezeFileSystem=false disables freezing.",
		}
	}
	if len(result.NotAtomic) > 0 {
		rc = v1.ApiCallRc{
			RetCode: v1.MaskWarn,
			Message: "Parts of the snapshot may be from different points in time: '" + strings.Join(result.NotAtomic,
				"', '") + "' remained writable while it was taken.",
			Cause: "Without the DRBD layer, writes cannot be suspended while the volumes are snapshotted one " +
				"after another.",
			Correction: "If the volumes must be consistent with each other, " +
				"stop the application or freeze its file systems, and take the snapshot again.",
		}
	}
	if result.SuspendedFor > 0 {
		rc.Details = fmt.Sprintf("Writes were suspended for %.1f ms.", float64(result.SuspendedFor.Microseconds())/1000)
	}
	return rc
}
