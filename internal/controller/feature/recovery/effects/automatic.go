package effects

import (
	"context"
	"errors"
	"fmt"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// AutomaticBackups configures the periodic backups of the database.
type AutomaticBackups struct {
	Interval time.Duration
	// Keep is the number of backups that each archive keeps.
	Keep     int
	Archives []pitr.Archive
	// Remote names the S3 remote that is a further archive, if any. Cluster is the ID under which it has the backups.
	Remote, Cluster string
	OpenRemote      func(wire.Remote) (shipping.Store, error)
}

func wakeBackups(c operation.Change) time.Duration {
	if !rotationTime(c.Old).Equal(rotationTime(c.New)) {
		return time.Second // the times of backups have whole seconds
	}
	return operation.WakeIf(c.All, operation.RetryInterval)
}

func (s *Service) backUpLocally(ctx context.Context, t operation.Tick) (time.Duration, error) {
	if s.Export == nil {
		return 0, nil
	}
	var failure error
	for _, archive := range s.Automatic.Archives {
		failure = errors.Join(failure, s.backUpIfDue(ctx, t, archive))
	}
	return operation.RetryInterval, s.recordFailure(ctx, &s.localFailure, failure)
}

// backUpToRemote has its own timer, so that a silent remote does not delay the other backups.
func (s *Service) backUpToRemote(ctx context.Context, t operation.Tick) (time.Duration, error) {
	if s.Export == nil || s.Automatic.Remote == "" {
		return 0, nil
	}
	bucket, failure := s.openBackupRemote(s.Automatic.Remote)
	if failure != nil {
		failure = fmt.Errorf("db.backup_remote: %w", failure)
	} else {
		failure = s.backUpIfDue(ctx, t, bucket)
	}
	return operation.RetryInterval, s.recordFailure(ctx, &s.remoteFailure, failure)
}

func (s *Service) backUpIfDue(ctx context.Context, t operation.Tick, archive pitr.Archive) error {
	name, err := pitr.Scheduler{
		Archive:  archive,
		Interval: s.Automatic.Interval,
		Keep:     s.Automatic.Keep,
		Outdated: rotationTime(t.World),
		Export:   s.Export,
	}.BackupIfDue(ctx, time.Now())
	if name != "" {
		s.Log.Info("database backup written", "path", name)
	}
	return err
}

// recordFailure stores the result of a backup in field, and updates the alert.
func (s *Service) recordFailure(ctx context.Context, field *error, failure error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if failure != nil {
		s.Log.Error("database backup failed", "err", failure)
	}
	s.mu.Lock()
	*field = failure
	s.mu.Unlock()
	if s.failureReason() == s.World().ControllerStatus().DatabaseBackupError {
		return nil
	}
	_, err := s.Engine.Do(ctx, "", func(tx *model.Tx) error {
		tx.SetDatabaseBackupError(s.failureReason())
		return nil
	})
	return err
}

func (s *Service) failureReason() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := errors.Join(s.localFailure, s.remoteFailure); err != nil {
		return err.Error()
	}
	return ""
}

// rotationTime returns when the cluster's CA was last rotated, or the zero time.
func rotationTime(w *model.World) time.Time {
	if a := w.ClusterCA(); a != nil {
		return a.Rotated
	}
	return time.Time{}
}

func (s *Service) openBackupRemote(name string) (pitr.Archive, error) {
	w := s.World()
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
	store, err := s.Automatic.OpenRemote(settings)
	return Bucket{Store: store, Cluster: s.Automatic.Cluster, Key: key, Wrapped: *w.WrappedKey(),
		KeepsAll: !r.CanDelete()}, err
}
