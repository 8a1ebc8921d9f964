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
	// changesPrefix and changesSuffix name the files of a Diary.
	changesPrefix = "changes-"
	changesSuffix = ".jsonl.gz"
	// writeEvery is how often changes are written: the last ones are lost with the host.
	writeEvery = time.Second
	// fileLasts is after how long a new file begins, so that old ones can go.
	fileLasts = 24 * time.Hour
	// mostWaiting bounds what waits for a disk that does not answer.
	mostWaiting = 64 << 20
)

// entry is one change of the database.
type entry struct {
	Rev     uint64    `json:"rev"`
	At      time.Time `json:"at"`
	Changes []change  `json:"changes"`
}

// change writes a record, or deletes it where Data is missing.
type change struct {
	Kind string          `json:"kind"`
	Key  string          `json:"key"`
	Data json.RawMessage `json:"data,omitempty"`
}

// Diary writes down what is changed in the database, beside its copies: with both, the state
// of any moment can be had again.
type Diary struct {
	Dir string
	Log *slog.Logger

	mu      sync.Mutex
	waiting []entry
	bytes   int
}

// Note takes a change that was stored. It does not wait.
func (d *Diary) Note(rev uint64, at time.Time, changes []store.Change) {
	e := entry{Rev: rev, At: at.UTC()}
	size := 0
	for _, c := range changes {
		e.Changes = append(e.Changes, change{c.Kind, c.Key, c.Data})
		size += len(c.Data)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bytes+size > mostWaiting {
		d.Log.Error("changes of the database cannot be written down fast enough; the states until the next copy are lost", "path", d.Dir)
		d.waiting, d.bytes = nil, 0
	}
	d.waiting, d.bytes = append(d.waiting, e), d.bytes+size
}

func (d *Diary) take() []entry {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := d.waiting
	d.waiting, d.bytes = nil, 0
	return out
}

// Run writes until the context ends, in files that last a day each.
func (d *Diary) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := d.file(ctx); err != nil {
			d.Log.Error("write down the changes of the database", "err", err)
			pause(ctx, time.Minute)
		}
	}
}

func pause(ctx context.Context, span time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(span):
	}
}

// file writes one file. It is made with the first change.
func (d *Diary) file(ctx context.Context) (err error) {
	var waiting []entry
	for len(waiting) == 0 {
		pause(ctx, writeEvery)
		if waiting = d.take(); ctx.Err() != nil && len(waiting) == 0 {
			return nil
		}
	}
	begun := waiting[0].At
	f, err := os.OpenFile(filepath.Join(d.Dir, changesPrefix+begun.Format("20060102T150405.000000000Z")+changesSuffix), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	z := gzip.NewWriter(f)
	defer func() { err = errors.Join(err, z.Close(), f.Close()) }()
	enc := json.NewEncoder(z)
	for {
		for _, e := range waiting {
			if err := enc.Encode(e); err != nil {
				return err
			}
		}
		if len(waiting) > 0 {
			if err := errors.Join(z.Flush(), f.Sync()); err != nil {
				return err
			}
		}
		if ctx.Err() != nil || time.Since(begun) > fileLasts {
			return nil
		}
		pause(ctx, writeEvery)
		waiting = d.take()
	}
}

// changeFiles lists the files of a Diary with the times at which they begin, the oldest first.
func changeFiles(dir string) (paths []string, begun []time.Time, err error) {
	paths, err = filepath.Glob(filepath.Join(dir, changesPrefix+"*"+changesSuffix))
	if err != nil {
		return nil, nil, err
	}
	slices.Sort(paths)
	paths = slices.DeleteFunc(paths, func(p string) bool {
		t, err := time.Parse("20060102T150405.000000000Z", strings.TrimSuffix(strings.TrimPrefix(filepath.Base(p), changesPrefix), changesSuffix))
		if err == nil {
			begun = append(begun, t)
		}
		return err != nil
	})
	return paths, begun, nil
}

// forgetChanges removes the files of changes that all copies have.
func forgetChanges(dir string, oldest time.Time) error {
	paths, begun, err := changeFiles(dir)
	if err != nil {
		return err
	}
	for i, p := range paths {
		// A file ends where the next one begins.
		if i+1 < len(paths) && begun[i+1].Before(oldest) {
			if err := os.Remove(p); err != nil {
				return fmt.Errorf("remove old changes of the database: %w", err)
			}
		}
	}
	return nil
}
