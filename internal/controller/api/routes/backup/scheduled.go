package backup

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/schedule"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Properties of snapshots below BackupShipping/Source/REMOTE/.
const (
	keySchedule = "Schedule"
	keyBase     = "BaseSnapshot"
)

// Scheduled begins the backup that a schedule wants. The request says what snapshot is to be
// taken, and what comes then.
func Scheduled(tx *model.Tx, run schedule.Run, r *routes.Request) error {
	r.Path = map[string]string{"remote": run.Remote}
	if run.Schedule == periodic {
		return shipPeriodic(tx, run, r)
	}
	in := &v1.BackupCreate{RscName: run.Definition, NodeName: run.Node, Incremental: &run.Incremental}
	if d, ok := tx.Definitions.Get(run.Definition); ok && run.Node != "" && nodeAble(tx.World, d, run.Node) != nil {
		in.NodeName = "" // it is only preferred
	}
	schedule.Began(tx, run)
	like := &model.Transfer{Schedule: run.Schedule, Retries: run.Try}
	rem, err := remote.Find(tx.World, run.Remote, "")
	if err == nil && rem.Kind == model.RemoteLinstor {
		like.To = &run.To
	} else {
		rem, err = bucket(tx.World, r)
	}
	if err != nil {
		return err
	}
	_, err = order(tx, r, rem, in, like)
	return err
}

// Missed notes that the backup of a schedule could not even begin.
func Missed(tx *model.Tx, run schedule.Run, why string) {
	if _, ok := tx.Definitions.Get(run.Definition); !ok {
		return
	}
	if run.Schedule != periodic {
		schedule.Began(tx, run)
	}
	end(tx, &model.Transfer{ID: tx.NewUUID(), Kind: model.TransferBackup, Remote: run.Remote, Definition: run.Definition, Schedule: run.Schedule, Retries: run.Try,
		Incremental: run.Incremental, Backup: backupmanifest.Name{Resource: run.Definition, Time: backupmanifest.SnapshotName(tx.Now)}.ID(), Requested: tx.Now, Problem: why})
}

// Retain deletes what a schedule does not keep any more, now that it has a new backup. It
// counts full backups; what rests on them goes and stays with them.
func Retain(tx *model.Tx, t *model.Transfer, c *backupmanifest.Catalog) {
	if t.Schedule == periodic {
		// The source needs only the base of the next shipment.
		forgetSnapshots(tx, oldSnapshots(tx.World, t, sourceProps(t.Remote), 1))
	}
	s, ok := tx.Schedules.Get(t.Schedule)
	if !ok {
		return
	}
	if s.KeepRemote != nil && t.To == nil {
		if old := oldBackups(tx.World, t, c, max(*s.KeepRemote, 1)); len(old) > 0 {
			drop(tx, t.Remote, old, nil, true)
		}
	}
	if s.KeepLocal != nil {
		forgetSnapshots(tx, oldSnapshots(tx.World, t, sourceProps(t.Remote), max(*s.KeepLocal, 1)))
	}
}

func forgetSnapshots(tx *model.Tx, old []*model.SnapshotDefinition) {
	for _, snap := range old {
		if _, copying := copied(tx.World, snap); !copying && snapshotting.TransferUsing(tx.World, snap) == nil {
			snapshotting.Abort(tx, snap)
		}
	}
}

// oldBackups are those before the newest full backups that are complete, if nothing that stays rests on them.
func oldBackups(w *model.World, t *model.Transfer, c *backupmanifest.Catalog, keep int) []*backupmanifest.Backup {
	mine := slices.DeleteFunc(c.ForResource(t.Definition, ""), func(b *backupmanifest.Backup) bool {
		return b.Manifest.Holdfast == nil || b.Manifest.Holdfast.Schedule != t.Schedule || b.Manifest.Cluster != w.Props()["Cluster/LocalID"]
	})
	full := 0
	for i, b := range slices.Backward(mine) {
		if b.Manifest.BasedOn != "" || !Sound(w, t.Remote, c, b) {
			continue
		}
		if full++; full == keep {
			mine = mine[:i]
			break
		}
	}
	if full < keep {
		return nil
	}
	// After the clock was set back, the backup that was just made looks like the oldest.
	mine = slices.DeleteFunc(mine, func(b *backupmanifest.Backup) bool {
		return b.ID() == t.Backup || reading(w, c, t.Remote, b.ID()) != nil
	})
	return slices.DeleteFunc(slices.Clone(mine), func(b *backupmanifest.Backup) bool { return c.SurvivingDependent(b, mine) != nil })
}

// sourceProps and targetProps begin the properties that a snapshot has of its way out and in.
func sourceProps(rem string) string { return "BackupShipping/Source/" + rem + "/" }

const targetProps = "BackupShipping/Target/"

// oldSnapshots are those of a schedule before the newest ones that were sent as a whole. Periodic
// shipping counts every snapshot.
func oldSnapshots(w *model.World, t *model.Transfer, prefix string, keep int) []*model.SnapshotDefinition {
	var mine []*model.SnapshotDefinition
	for s := range w.Snapshots.Under(t.Definition) {
		if s.Deleting == nil && t.Schedule != "" && s.Props[prefix+keySchedule] == t.Schedule {
			mine = append(mine, s)
		}
	}
	slices.SortFunc(mine, func(a, b *model.SnapshotDefinition) int { return cmp.Compare(sequence(a), sequence(b)) })
	full := 0
	for i, s := range slices.Backward(mine) {
		if s.Props[prefix+keyBase] != "" && t.Schedule != periodic {
			continue
		}
		if full++; full == keep {
			return mine[:i]
		}
	}
	return nil
}

// sequence orders the snapshots of a definition by age.
func sequence(s *model.SnapshotDefinition) int {
	n, _ := strconv.Atoi(s.Props[snapshotting.KeySequence])
	return n
}
