package pitr

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

const (
	// changesPrefix and changesSuffix form the file names of a ChangeLog.
	changesPrefix = "changes-"
	changesSuffix = ".jsonl.gz"
	// flushInterval is how often changes are written. Newer changes are lost if the host fails.
	flushInterval = time.Second
	// rotateInterval is how often a new file is started, so that old files can be deleted.
	rotateInterval = 24 * time.Hour
	// maxPendingBytes limits the changes that are buffered while the disk is unresponsive.
	maxPendingBytes = 64 << 20
)

// entry is one revision of the database.
type entry struct {
	Rev     uint64    `json:"rev"`
	At      time.Time `json:"at"`
	Changes []change  `json:"changes"`
}

// change writes a record, or deletes it if Data is empty.
type change struct {
	Kind string          `json:"kind"`
	Key  string          `json:"key"`
	Data json.RawMessage `json:"data,omitempty"`
}

// ChangeLog records the changes to the database next to its backups. Together they allow restoring the state
// at any point in time.
type ChangeLog struct {
	Dir string
	Log *slog.Logger

	mu           sync.Mutex
	pending      []entry
	pendingBytes int
}

// Append queues a committed change. It does not block.
func (l *ChangeLog) Append(rev uint64, at time.Time, changes []store.Change) {
	e := entry{Rev: rev, At: at.UTC()}
	size := 0
	for _, c := range changes {
		e.Changes = append(e.Changes, change{c.Kind, c.Key, c.Data})
		size += len(c.Data)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pendingBytes+size > maxPendingBytes {
		l.Log.Error("change log buffer overflowed; point-in-time restore is unavailable until the next backup",
			"path", l.Dir)
		l.pending, l.pendingBytes = nil, 0
	}
	l.pending, l.pendingBytes = append(l.pending, e), l.pendingBytes+size
}

func (l *ChangeLog) takePending() []entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := l.pending
	l.pending, l.pendingBytes = nil, 0
	return out
}

// Run writes the queued changes, one file per day, until ctx is canceled.
func (l *ChangeLog) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := l.writeFile(ctx); err != nil {
			l.Log.Error("failed to write the change log for point-in-time recovery; retrying in a minute", "err", err)
			sleep(ctx, time.Minute)
		}
	}
}

func sleep(ctx context.Context, span time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(span):
	}
}

// writeFile writes one change log file. The file is created when the first change arrives.
func (l *ChangeLog) writeFile(ctx context.Context) (err error) {
	var pending []entry
	for len(pending) == 0 {
		sleep(ctx, flushInterval)
		if pending = l.takePending(); ctx.Err() != nil && len(pending) == 0 {
			return nil
		}
	}
	start := pending[0].At
	f, err := os.OpenFile(filepath.Join(l.Dir, changesPrefix+start.Format("20060102T150405.000000000Z")+changesSuffix),
		os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	z := gzip.NewWriter(f)
	defer func() { err = errors.Join(err, z.Close(), f.Close()) }()
	enc := json.NewEncoder(z)
	for {
		for _, e := range pending {
			if err := enc.Encode(e); err != nil {
				return err
			}
		}
		if len(pending) > 0 {
			if err := errors.Join(z.Flush(), f.Sync()); err != nil {
				return err
			}
		}
		if ctx.Err() != nil || time.Since(start) > rotateInterval {
			return nil
		}
		sleep(ctx, flushInterval)
		pending = l.takePending()
	}
}

// changeFiles lists the change log files and their start times, oldest first.
func changeFiles(dir string) (paths []string, starts []time.Time, err error) {
	paths, err = filepath.Glob(filepath.Join(dir, changesPrefix+"*"+changesSuffix))
	if err != nil {
		return nil, nil, err
	}
	slices.Sort(paths)
	paths = slices.DeleteFunc(paths, func(p string) bool {
		t, err := time.Parse("20060102T150405.000000000Z",
			strings.TrimSuffix(strings.TrimPrefix(filepath.Base(p), changesPrefix), changesSuffix))
		if err == nil {
			starts = append(starts, t)
		}
		return err != nil
	})
	return paths, starts, nil
}

// deleteChangesBefore deletes the change log files whose changes are contained in every backup.
func deleteChangesBefore(dir string, oldest time.Time) error {
	paths, starts, err := changeFiles(dir)
	if err != nil {
		return err
	}
	for i, p := range paths {
		// A file ends when the next file starts.
		if i+1 < len(paths) && starts[i+1].Before(oldest) {
			if err := os.Remove(p); err != nil {
				return fmt.Errorf("cannot delete an old change log file: %w", err)
			}
		}
	}
	return nil
}
