package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	recoveryeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/recovery/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// backUpDatabase writes the database backups that are due, and records a failure for the alert.
func (h *housekeeping) backUpDatabase(ctx context.Context) (time.Duration, error) {
	export := newExporter(h.cfg, h.db, h.eng)
	if export == nil {
		return 0, nil
	}
	archives := slices.Clone(h.cfg.Archives)
	var failure error
	if name := h.cfg.BackupRemote; name != "" {
		if bucket, err := h.openBackupRemote(name); err != nil {
			failure = fmt.Errorf("db.backup_remote: %w", err)
		} else {
			archives = append(archives, bucket)
		}
	}
	for _, archive := range archives {
		name, err := pitr.Scheduler{
			Archive:  archive,
			Interval: h.cfg.BackupInterval,
			Keep:     h.cfg.BackupKeep,
			Outdated: rotationTime(h.eng.World()),
			Export:   export,
		}.BackupIfDue(ctx, time.Now())
		if failure = errors.Join(failure, err); name != "" {
			h.cfg.Log.Info("database backup written", "path", name)
		}
	}
	reason := ""
	if failure != nil && ctx.Err() == nil {
		reason = failure.Error()
		h.cfg.Log.Error("database backup failed", "err", failure)
	}
	if reason == h.eng.World().ControllerStatus().DatabaseBackupError {
		return retryInterval, nil
	}
	_, err := h.eng.Do(ctx, "", func(tx *model.Tx) error { tx.SetDatabaseBackupError(reason); return nil })
	return retryInterval, err
}

// rotationTime returns when the cluster's CA was last rotated, or the zero time.
func rotationTime(w *model.World) time.Time {
	if a := w.ClusterCA(); a != nil {
		return a.Rotated
	}
	return time.Time{}
}

func (h *housekeeping) openBackupRemote(name string) (pitr.Archive, error) {
	w := h.eng.World()
	r, err := remote.Find(w, name, model.RemoteS3)
	if err != nil {
		return nil, err
	}
	settings, err := remote.S3Settings(w, r)
	if err != nil {
		return nil, err
	}
	key, err := volumekey.MasterKey(w)
	if err != nil {
		return nil, err
	}
	store, err := h.cfg.OpenRemote(settings)
	return recoveryeffects.Bucket{Store: store, Cluster: h.cluster, Key: key, Wrapped: *w.WrappedKey(),
		KeepsAll: !r.CanDelete()}, err
}
