package backup

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// StartScheduled starts the backup of a schedule run and returns the ID of its operation.
func StartScheduled(tx *model.Tx, run schedule.Run) (string, error) {
	specOf := periodicSpec
	if run.Schedule != periodicSchedule {
		specOf = scheduledSpec
		schedule.RecordStart(tx, run)
	}
	spec, err := specOf(tx.World, run)
	if err != nil {
		return "", err
	}
	id, _, err := Start(tx, spec)
	return id, err
}

func scheduledSpec(w *model.World, run schedule.Run) (spec Spec, err error) {
	spec = Spec{Resource: run.Definition, Node: run.Node, Incremental: run.Incremental, Schedule: run.Schedule,
		Retries: run.Retries}
	if d, ok := w.Definitions.Get(run.Definition); ok && run.Node != "" && checkShippable(w, d, run.Node) != nil {
		spec.Node = "" // the node is only a preference
	}
	spec.Remote, err = remote.Find(w, run.Remote, model.RemoteLinstor)
	if err == nil {
		spec.To = &run.To
		return spec, nil
	}
	spec.Remote, err = findS3Remote(w, run.Remote)
	return spec, err
}

// RecordMissed records that a scheduled backup failed to start.
func RecordMissed(tx *model.Tx, run schedule.Run, reason string) {
	if _, ok := tx.Definitions.Get(run.Definition); !ok {
		return
	}
	if run.Schedule != periodicSchedule {
		schedule.RecordStart(tx, run)
	}
	recordMissed(tx, &model.Transfer{
		ID:          tx.NewUUID(),
		Kind:        model.TransferBackup,
		Remote:      run.Remote,
		Definition:  run.Definition,
		Schedule:    run.Schedule,
		Retries:     run.Retries,
		Incremental: run.Incremental,
		Backup:      backupmanifest.Name{Resource: run.Definition, Time: backupmanifest.SnapshotName(tx.Now)}.ID(),
		Requested:   tx.Now,
		Problem:     reason,
	})
}

// recordMissed stores a scheduled transfer that has failed before it could start.
func recordMissed(tx *model.Tx, t *model.Transfer) {
	backingup.Start(tx, t)
	operation.Update(tx, t.ID, func(op *model.Operation) { op.Scheduled = true })
	markDone(tx, t)
}

// ApplyRetention deletes the backups and snapshots that exceed the retention of a schedule after a new
// backup.
func ApplyRetention(tx *model.Tx, t *model.Transfer, c *backupmanifest.Catalog) {
	if t.Schedule == periodicSchedule {
		// The source needs only the base of the next shipment.
		deleteSnapshots(tx, expiredSnapshots(tx.World, t, backingup.SourcePropPrefix(t.Remote), 1))
	}
	s, ok := tx.Schedules.Get(t.Schedule)
	if !ok {
		return
	}
	if t.To == nil {
		old, reasons := evaluateRetention(tx.World, t, s, c)
		old = slices.DeleteFunc(old, func(b *backupmanifest.Backup) bool { return reasons[b] != nil })
		if len(old) > 0 {
			startDelete(tx, t.Remote, old, nil, true)
		}
	}
	if s.KeepLocal != nil {
		deleteSnapshots(tx, expiredSnapshots(tx.World, t, backingup.SourcePropPrefix(t.Remote), max(*s.KeepLocal, 1)))
	}
}

func deleteSnapshots(tx *model.Tx, old []*model.SnapshotDefinition) {
	for _, snap := range old {
		if !isSnapshotInUse(tx.World, snap) && !snapshotting.OutlastsRetention(tx.World, snap) {
			snapshotting.Abort(tx, snap)
		}
	}
}

// expiredSnapshots returns the snapshots of a schedule that exceed its retention. The parameter keep is the
// number of snapshots to retain. Only snapshots that were sent in full count toward it, except in periodic
// shipping, where every snapshot counts.
func expiredSnapshots(w *model.World, t *model.Transfer, prefix string, keep int) []*model.SnapshotDefinition {
	var scheduled []*model.SnapshotDefinition
	latest, _ := w.Snapshots.Get(t.Definition, t.Snapshot)
	for s := range w.Snapshots.Under(t.Definition) {
		if sourceOf(s) != sourceOf(latest) {
			continue // it was received from another resource with the same name
		}
		if s.Deleting == nil && t.Schedule != "" && s.Props[prefix+backingup.KeySchedule] == t.Schedule {
			scheduled = append(scheduled, s)
		}
	}
	slices.SortFunc(scheduled, func(a, b *model.SnapshotDefinition) int {
		return cmp.Compare(snapshotting.Sequence(a), snapshotting.Sequence(b))
	})
	fullCount := 0
	for i, s := range slices.Backward(scheduled) {
		if s.Props[prefix+backingup.KeyBase] != "" && t.Schedule != periodicSchedule {
			continue
		}
		if fullCount++; fullCount == keep {
			return scheduled[:i]
		}
	}
	return nil
}
