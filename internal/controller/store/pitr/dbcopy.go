// Package pitr backs up the controller's database at regular intervals, and keeps the newest
// backups and a log of the changes between them.
package pitr

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"
)

// Archive stores database backups under their times, which are whole seconds.
type Archive interface {
	// List returns the times of the complete backups, in ascending order.
	List(ctx context.Context) ([]time.Time, error)
	// Write stores a backup and returns its name. A backup is listed only if all of it was stored.
	Write(ctx context.Context, at time.Time, content func(io.Writer) error) (string, error)
	// Remove deletes a backup; a missing backup is no error.
	Remove(ctx context.Context, at time.Time) error
}

// Keeper writes a backup at regular intervals.
type Keeper struct {
	Archive Archive
	// Every is the time between two backups; 0 disables them.
	Every time.Duration
	// Keep is the number of backups to retain.
	Keep int
	// Export writes all that the database holds.
	Export func(ctx context.Context, w io.Writer) error
}

// Once writes a backup if one is due, and removes the oldest backups beyond Keep. It returns the new
// backup's name, or "".
func (k Keeper) Once(ctx context.Context, now time.Time) (string, error) {
	if k.Every <= 0 {
		return "", nil
	}
	made, err := k.Archive.List(ctx)
	if err != nil {
		return "", err
	}
	// A backup from the future was written before the clock was set back.
	if n := len(made); n > 0 && !made[n-1].After(now) && now.Sub(made[n-1]) < k.Every {
		return "", nil
	}
	at := now.UTC().Truncate(time.Second)
	name, err := k.Archive.Write(ctx, at, func(w io.Writer) error { return k.Export(ctx, w) })
	if err != nil {
		return "", err
	}
	// The new backup stays whatever the clock says.
	old := slices.DeleteFunc(made, func(t time.Time) bool { return t.Equal(at) })
	for _, t := range old[:max(0, len(old)+1-max(1, k.Keep))] {
		if err := k.Archive.Remove(ctx, t); err != nil {
			return name, fmt.Errorf("remove an old database backup: %w", err)
		}
	}
	return name, nil
}
