// Package audit records who changed, or tried to change, what through the API. The log is a file with one
// JSON object per line. Secrets are masked before they are written.
package audit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// File names in the log directory. Rotated files have a numeric suffix. Unauthenticated requests are logged
// to a separate file, because any client that reaches the API could otherwise push all other entries out of
// the log.
const (
	FileName                = "audit.log"
	UnauthenticatedFileName = "audit-unauthenticated.log"
)

// Each log is rotated at maxFileBytes, and maxRotatedFiles rotated files are kept.
const (
	maxFileBytes    = 32 << 20
	maxRotatedFiles = 9
)

// Log is an audit log file. It is safe for concurrent use.
type Log struct {
	path     string
	maxBytes int64

	mu   sync.Mutex
	file *os.File
	size int64
}

// Open opens the named log in dir for appending.
func Open(dir, name string) (*Log, error) {
	l := &Log{path: filepath.Join(dir, name), maxBytes: maxFileBytes}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("cannot create the audit log directory: %w", err)
	}
	return l, l.open()
}

func (l *Log) open() error {
	f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("cannot open the audit log: %w", err)
	}
	info, err := f.Stat()
	if err != nil {
		return errors.Join(fmt.Errorf("cannot stat the audit log: %w", err), f.Close())
	}
	l.file, l.size = f, info.Size()
	return nil
}

// Write appends an entry. It uses a single write so that lines are complete even after a crash.
func (l *Log) Write(e v1.AuditEntry) error {
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("cannot encode an audit log entry: %w", err)
	}
	line = append(line, '\n')
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size > 0 && l.size+int64(len(line)) > l.maxBytes {
		if err := l.rotate(); err != nil {
			return err
		}
	}
	n, err := l.file.Write(line)
	l.size += int64(n)
	if err != nil {
		return fmt.Errorf("cannot write the audit log: %w", err)
	}
	return nil
}

// rotate starts a new file and increments the suffix of each older file.
func (l *Log) rotate() error {
	name := func(n int) string { return fmt.Sprintf("%s.%d", l.path, n) }
	for n := maxRotatedFiles - 1; n > 0; n-- {
		if err := os.Rename(name(n), name(n+1)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("cannot rotate an older audit log: %w", err)
		}
	}
	if err := os.Rename(l.path, name(1)); err != nil {
		return fmt.Errorf("cannot rotate the audit log: %w", err)
	}
	full := l.file
	if err := l.open(); err != nil {
		return err
	}
	return full.Close()
}

// Close closes the log file.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
