package torture

import (
	"context"
	"errors"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

const (
	reusedName    = "reused"
	reuseSchedule = "keep-one"
)

// reuseName gives one name to three resources in turn, under a schedule that keeps one backup. The final verification
// restores the backup of each.
func (w *worker) reuseName(ctx context.Context) error {
	schedule := v1.Schedule{ScheduleName: reuseSchedule, FullCron: "* * * * *", KeepRemote: new(int32(1))}
	if _, err := w.API.Schedules.Create(ctx, schedule); err != nil {
		return err
	}
	for range 3 {
		if err := w.backUpAndDelete(ctx); err != nil {
			return err
		}
		w.count("operation: reuse a name", 1)
	}
	_, err := w.API.Backups.Restore(ctx, Remote,
		v1.BackupRestore{SrcRscName: reusedName, TargetRscName: reusedName, NodeName: w.Nodes[0]})
	if err == nil || !strings.Contains(err.Error(), "ambiguous") {
		return errors.Join(newViolation("a restore by name has not listed the candidates"), err)
	}
	return errorOf(w.API.Schedules.Delete(ctx, reuseSchedule))
}

func (w *worker) backUpAndDelete(ctx context.Context) error {
	res := &resource{name: reusedName, disks: w.diskCounts()[0], numbers: []int32{0},
		data: content{}.grown([]int{4 * blocksPerMiB})}
	if err := w.spawn(ctx, res, client.Wait(true)); err != nil {
		return err
	}
	if err := w.overwrite(ctx, res); err != nil {
		return err
	}
	binding := v1.BackupSchedule{RscName: res.name}
	if _, err := w.API.Backups.EnableSchedule(ctx, Remote, reuseSchedule, binding); err != nil {
		return err
	}
	if _, err := w.awaitNewBackup(ctx); err != nil {
		return err
	}
	if _, err := w.API.Backups.DisableSchedule(ctx, Remote, reuseSchedule, binding); err != nil {
		return err
	}
	id, err := w.awaitNewBackup(ctx) // the schedule may have started another backup
	if err != nil {
		return err
	}
	w.backups = append(w.backups, &backup{id, Remote, w.template(res), exactly(res.data)})
	snapshots, err := w.API.Snapshots.View(ctx, client.Filter("resources", res.name))
	if err != nil {
		return err
	}
	for _, s := range snapshots {
		if err := w.removeSnapshot(ctx, res.name, s.Name); err != nil {
			return err
		}
	}
	return w.remove(ctx, res.name)
}

// awaitNewBackup waits until the reused name has exactly one complete backup that is not in the model.
func (w *worker) awaitNewBackup(ctx context.Context) (id string, err error) {
	err = w.await(ctx, "a scheduled backup", func(ctx context.Context) error {
		list, err := w.API.Backups.List(ctx, Remote, client.Query("rsc_name", reusedName))
		if err != nil {
			return err
		}
		for _, known := range w.backups {
			delete(list.Linstor, known.id)
		}
		for _, b := range list.Linstor {
			if b.Success && len(list.Linstor) == 1 {
				id = b.ID
				return nil
			}
		}
		return fmt.Errorf("the new backups are %+v", list.Linstor)
	})
	return id, err
}
