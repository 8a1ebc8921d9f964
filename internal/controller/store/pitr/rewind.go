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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Rewind gives the database as it was at a moment: the newest copy before that, which read reads,
// with what was changed since.
func Rewind(dir string, to time.Time, read func(io.Reader) (store.Snapshot, error)) (store.Snapshot, error) {
	var state store.Snapshot // a new database has its changes before its first copy
	copies, err := Directory(dir).times()
	if err != nil {
		return state, err
	}
	i := slices.IndexFunc(copies, func(t time.Time) bool { return t.After(to) })
	if i < 0 {
		i = len(copies)
	}
	if i > 0 {
		if state, err = readCopy(Directory(dir).path(copies[i-1]), read); err != nil {
			return state, err
		}
	}
	if err := replay(dir, &state, to); err != nil {
		return state, err
	}
	if state.Rev == 0 {
		return state, apierror.New(v1.FailInvalidDbExportFile, "The database cannot be taken back to %s.", to.Format(time.DateTime)).
			Because("%s has nothing from before", dir).Fix("Choose a later moment, or import another copy.")
	}
	return state, nil
}

func readCopy(path string, read func(io.Reader) (store.Snapshot, error)) (store.Snapshot, error) {
	f, err := os.Open(path)
	if err != nil {
		return store.Snapshot{}, fmt.Errorf("read a copy of the database: %w", err)
	}
	defer f.Close()
	return read(f)
}

// replay applies the changes after a state until a moment.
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
				return apierror.New(v1.FailInvalidDbExportFile, "The database cannot be taken back to %s.", to.Format(time.DateTime)).
					Because("the changes from revision %d to %d were not written down here: another controller may have led then, or the database was replaced", state.Rev+1, e.Rev-1).
					Fix("Choose a moment shortly after one of the automatic copies, or import one of them.")
			}
			for _, c := range e.Changes {
				at := [2]string{c.Kind, c.Key}
				if c.Data == nil {
					delete(records, at)
				} else {
					records[at] = store.Record{Kind: c.Kind, Key: c.Key, Rev: e.Rev, Data: c.Data}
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
	slices.SortFunc(state.Records, func(a, b store.Record) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key)) })
	return nil
}

// readChanges reads one file. One that was cut off with its host ends there.
func readChanges(path string, each func(entry) error) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("read changes of the database: %w", err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read changes of the database in %s: %w", path, err)
	}
	for dec := json.NewDecoder(z); ; {
		var e entry
		err := dec.Decode(&e)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read changes of the database in %s: %w", path, err)
		}
		if err := each(e); err != nil {
			return err
		}
	}
}
