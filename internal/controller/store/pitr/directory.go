package pitr

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// The parts of the file name of an automatic backup. Other files in the directory are ignored.
const (
	prefix = "automatic-"
	suffix = ".json"
	layout = "20060102T150405Z"
)

// Directory is an Archive that stores backups as files. It also contains the change log.
type Directory string

// List implements Archive.
func (d Directory) List(context.Context) ([]time.Time, error) { return d.times() }

// Write implements Archive. It returns the file's path.
func (d Directory) Write(_ context.Context, at time.Time, content func(io.Writer) error) (string, error) {
	if err := atomicfile.Create(d.path(at), content); err != nil {
		return "", err
	}
	return d.path(at), d.trimChangeLog()
}

// Remove implements Archive.
func (d Directory) Remove(_ context.Context, at time.Time) error {
	if err := os.Remove(d.path(at)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.trimChangeLog()
}

// trimChangeLog deletes the changes that precede the oldest backup.
func (d Directory) trimChangeLog() error {
	remaining, err := d.times()
	if err != nil || len(remaining) == 0 {
		return err
	}
	return deleteChangesBefore(string(d), remaining[0])
}

func (d Directory) path(at time.Time) string {
	return filepath.Join(string(d), prefix+at.UTC().Format(layout)+suffix)
}

func (d Directory) times() ([]time.Time, error) {
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return nil, fmt.Errorf("cannot list the database backups: %w", err)
	}
	var out []time.Time
	for _, e := range entries {
		stamp, ok := strings.CutPrefix(strings.TrimSuffix(e.Name(), suffix), prefix)
		if !ok || !strings.HasSuffix(e.Name(), suffix) {
			continue
		}
		if t, err := time.Parse(layout, stamp); err == nil {
			out = append(out, t)
		}
	}
	slices.SortFunc(out, time.Time.Compare)
	return out, nil
}

// ReadNewest returns the state of the newest backup that read accepts, or an empty state if there is no
// backup.
func (d Directory) ReadNewest(read func(io.Reader) (store.Snapshot, error)) (store.Snapshot, error) {
	times, err := d.times()
	for _, at := range slices.Backward(times) {
		state, readErr := readBackup(d.path(at), read)
		if readErr == nil {
			return state, nil
		}
		err = errors.Join(err, readErr)
	}
	return store.Snapshot{}, err
}
