package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
)

// record describes an attempt that has run to its end.
type record struct {
	Code, Scenario string
	Inputs         []string
	Started, Ended time.Time
	// Succeeded is set if the command's exit code was 0.
	Succeeded bool
}

// attempt is one run of a scenario.
type attempt struct {
	logPath, log string
	// record is nil if the attempt was interrupted or is still running.
	record *record
}

// journal stores the attempts for one version of the code, as SCENARIO/N.log and SCENARIO/N.json.
type journal struct{ dir string }

func (j journal) logPath(s *scenario, number int) string {
	return filepath.Join(j.dir, s.name, strconv.Itoa(number)+".log")
}

func recordPath(logPath string) string { return strings.TrimSuffix(logPath, ".log") + ".json" }

// attempts returns the attempts of a scenario, the oldest first.
func (j journal) attempts(s *scenario) (all []attempt, err error) {
	for {
		a := attempt{logPath: j.logPath(s, len(all)+1)}
		if a.record, err = readRecord(recordPath(a.logPath)); err != nil {
			return nil, err
		}
		log, err := os.ReadFile(a.logPath)
		if errors.Is(err, fs.ErrNotExist) && a.record == nil {
			return all, nil
		}
		if err != nil {
			return nil, damaged(a.logPath, err)
		}
		a.log = string(log)
		all = append(all, a)
	}
}

// readRecord returns nil if there is no record.
func readRecord(path string) (*record, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var r record
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		return nil, damaged(path, err)
	}
	return &r, nil
}

func damaged(path string, err error) error {
	return fmt.Errorf("cannot read %s: %w; to discard the results of that scenario, delete its directory", path, err)
}

func writeRecord(logPath string, r record) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err == nil {
		err = atomicfile.Write(recordPath(logPath), append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("record the result of %s: %w", r.Scenario, err)
	}
	return nil
}

// createFile creates an empty file and its directory.
func createFile(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	return os.Create(path)
}

// lockResults excludes a second run in the same checkout until the returned file is closed.
func lockResults(dir string) (*os.File, error) {
	lock, err := createFile(filepath.Join(dir, "lock"))
	if err != nil {
		return nil, fmt.Errorf("lock the results: %w", err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		lock.Close()
		return nil, fmt.Errorf("another run is using %s (%w); 'make release-report' shows its progress", dir, err)
	}
	return lock, nil
}
