// Package pitr implements point-in-time restore for the controller's database. It backs up the database at
// regular intervals, and keeps the newest backups and a log of the changes between them.
package pitr

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"
)

// Archive stores database backups, identified by their time in whole seconds.
type Archive interface {
	// List returns the times of the complete backups, in ascending order.
	List(ctx context.Context) ([]time.Time, error)
	// Write stores a backup and returns its name. A backup is listed only if it was stored completely.
	Write(ctx context.Context, at time.Time, content func(io.Writer) error) (string, error)
	// Remove deletes a backup. A missing backup is not an error.
	Remove(ctx context.Context, at time.Time) error
}

// clockTolerance is how far the clocks of controllers that share an archive may differ.
const clockTolerance = 10 * time.Minute

// Scheduler writes backups at regular intervals.
type Scheduler struct {
	Archive Archive
	// Interval is the time between backups. Zero disables backups.
	Interval time.Duration
	// Keep is the number of backups to retain.
	Keep int
	// Outdated is a time before which backups are of little use, so that a new backup is due. It may be zero.
	Outdated time.Time
	// Export writes the entire content of the database.
	Export func(ctx context.Context, w io.Writer) error
}

// BackupIfDue writes a backup if one is due, and deletes the oldest backups beyond Keep. It returns the name
// of the new backup, or "" if none was due.
func (s Scheduler) BackupIfDue(ctx context.Context, now time.Time) (string, error) {
	if s.Interval <= 0 {
		return "", nil
	}
	existing, err := s.Archive.List(ctx)
	if err != nil {
		return "", err
	}
	// A backup with a future time may be old or new, depending on which clock was wrong. It is neither counted nor
	// deleted.
	existing = slices.DeleteFunc(existing, func(t time.Time) bool { return t.Sub(now) > clockTolerance })
	if n := len(existing); n > 0 && !s.isDue(existing[n-1], now) {
		return "", nil
	}
	at := now.UTC().Truncate(time.Second)
	name, err := s.Archive.Write(ctx, at, func(w io.Writer) error { return s.Export(ctx, w) })
	if err != nil {
		return "", err
	}
	// Never delete the new backup, even if the clock was set back.
	old := slices.DeleteFunc(existing, func(t time.Time) bool { return t.Equal(at) })
	for _, t := range old[:max(0, len(old)+1-max(1, s.Keep))] {
		if err := s.Archive.Remove(ctx, t); err != nil {
			return name, fmt.Errorf("cannot delete an old database backup: %w", err)
		}
	}
	return name, nil
}

func (s Scheduler) isDue(newest, now time.Time) bool {
	isOutdated := newest.Before(s.Outdated) && !s.Outdated.After(now)
	return isOutdated || now.Sub(newest) >= s.Interval
}
