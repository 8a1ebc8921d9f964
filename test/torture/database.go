package torture

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-storage/holdfast/client"
)

// backUpDatabase exports the database in the middle of a round, while operations are in progress.
func (r *run) backUpDatabase(ctx context.Context, end time.Time) error {
	if err := sleep(ctx, time.Until(end)/2); err != nil {
		return err
	}
	r.faults.turn.Lock()
	defer r.faults.turn.Unlock()
	r.logf("DATABASE BACKUP")
	return r.ExportDatabase(ctx)
}

// restoreDatabase follows the documented procedure. Everything that has happened since the backup must remain.
func (r *run) restoreDatabase(ctx context.Context) error {
	r.logf("DATABASE RESTORE")
	if err := r.ImportDatabase(ctx); err != nil {
		return err
	}
	err := r.await(ctx, "the end of safe mode", func(ctx context.Context) error {
		if _, err := r.API.Controller.Confirm(ctx); err != nil {
			return errors.New(detailedMessage(err))
		}
		return r.allOnline(ctx)
	})
	if err != nil {
		return err
	}
	r.count("operation: database restore", 1)
	if err := r.await(ctx, "delete the definitions that no node knows", r.deleteUnplaced); err != nil {
		return err
	}
	return r.checkpoint(ctx)
}

// deleteUnplaced deletes the definitions that had no replicas yet at the time of the backup. No node can tell that
// they have been deleted since.
func (r *run) deleteUnplaced(ctx context.Context) error {
	definitions, err := r.API.ResourceDefinitions.List(ctx)
	if err != nil {
		return err
	}
	for _, d := range definitions {
		replicas, err := r.API.Resources.View(ctx, client.Filter("resources", d.Name))
		if err == nil && len(replicas) == 0 {
			_, err = r.API.ResourceDefinitions.Delete(ctx, d.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
