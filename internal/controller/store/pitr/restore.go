package pitr

import (
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Restore returns the state of the database at the time to. It decodes the newest backup before that time
// with read, and replays the later changes.
func Restore(dir string, to time.Time, read func(io.Reader) (store.Snapshot, error)) (store.Snapshot, error) {
	var state store.Snapshot // a new database has changes before its first backup
	backups, err := Directory(dir).times()
	if err != nil {
		return state, err
	}
	i := slices.IndexFunc(backups, func(t time.Time) bool { return t.After(to) })
	if i < 0 {
		i = len(backups)
	}
	if i > 0 {
		if state, err = readBackup(Directory(dir).path(backups[i-1]), read); err != nil {
			return state, err
		}
	}
	if err := replay(dir, &state, to); err != nil {
		return state, err
	}
	if state.Rev == 0 {
		return state, apierror.New(v1.FailInvalidDbExportFile, "The database cannot be restored to %s.",
			to.Format(time.DateTime)).
			Because("%s has no backup or changes from before that time", dir).
			Fix("Choose a later time, or import another backup.")
	}
	return state, nil
}

func readBackup(path string, read func(io.Reader) (store.Snapshot, error)) (store.Snapshot, error) {
	f, err := os.Open(path)
	if err != nil {
		return store.Snapshot{}, fmt.Errorf("cannot read a database backup: %w", err)
	}
	defer f.Close()
	return read(f)
}

// replay applies to state the changes that follow it, up to the time to.
func replay(dir string, state *store.Snapshot, to time.Time) error {
	records := map[[2]string]store.Record{}
	for _, r := range state.Records {
		records[[2]string{r.Kind, r.Key}] = r
	}
	paths, _, err := changeFiles(dir)
	if err != nil {
		return err
	}
	for _, p := range paths {
		err := readChanges(p, func(e entry) error {
			switch {
			case e.Rev <= state.Rev || e.At.After(to):
				return nil
			case e.Rev != state.Rev+1:
				return apierror.New(v1.FailInvalidDbExportFile, "The database cannot be restored to %s.",
					to.Format(time.DateTime)).
					Because("the changes from revision %d to %d are not in this host's change log: "+
						"another controller may have been the leader, or the database was replaced",
						state.Rev+1, e.Rev-1).
					Fix("Choose a time shortly after an automatic backup, or import one of these backups.")
			}
			for _, c := range e.Changes {
				id := [2]string{c.Kind, c.Key}
				if c.Data == nil {
					delete(records, id)
				} else {
					records[id] = store.Record{Kind: c.Kind, Key: c.Key, Rev: e.Rev, Data: c.Data}
				}
			}
			state.Rev = e.Rev
			return nil
		})
		if err != nil {
			return err
		}
	}
	state.Records = state.Records[:0]
	for _, r := range records {
		state.Records = append(state.Records, r)
	}
	slices.SortFunc(state.Records, func(a, b store.Record) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	return nil
}

// readChanges reads one change log file. A file that was truncated by a host failure is read up to the
// truncation.
func readChanges(path string, fn func(entry) error) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("cannot read the change log: %w", err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the change log %s: %w", path, err)
	}
	for dec := json.NewDecoder(z); ; {
		var e entry
		err := dec.Decode(&e)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("cannot read the change log %s: %w", path, err)
		}
		if err := fn(e); err != nil {
			return err
		}
	}
}
