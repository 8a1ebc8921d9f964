// Package audit keeps a record of who has changed what through the API, or has tried to:
// a file with one JSON object a line. Secrets are masked before anything is written.
package audit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Names of the files in the log directory; older ones have a number behind them. Strangers have
// one of their own: whoever reaches the API could push everything else out of it.
const (
	FileName      = "audit.log"
	StrangersName = "audit-strangers.log"
)

// Of each file so many bytes are kept, and so many older files.
const (
	maxSize = 32 << 20
	older   = 9
)

// Log is the file. It is safe for concurrent use.
type Log struct {
	path string
	max  int64

	mu   sync.Mutex
	file *os.File
	size int64
}

// Open begins to write a file in a directory.
func Open(dir, name string) (*Log, error) {
	l := &Log{path: filepath.Join(dir, name), max: maxSize}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("make the folder of the audit log: %w", err)
	}
	return l, l.open()
}

func (l *Log) open() error {
	f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open the audit log: %w", err)
	}
	info, err := f.Stat()
	if err != nil {
		return errors.Join(fmt.Errorf("look at the audit log: %w", err), f.Close())
	}
	l.file, l.size = f, info.Size()
	return nil
}

// Write adds an entry. Each is one write, so that lines are whole also after a crash.
func (l *Log) Write(e v1.AuditEntry) error {
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("encode an entry of the audit log: %w", err)
	}
	line = append(line, '\n')
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size > 0 && l.size+int64(len(line)) > l.max {
		if err := l.rotate(); err != nil {
			return err
		}
	}
	n, err := l.file.Write(line)
	l.size += int64(n)
	if err != nil {
		return fmt.Errorf("write the audit log: %w", err)
	}
	return nil
}

// rotate begins a new file and gives the older ones their next number.
func (l *Log) rotate() error {
	name := func(n int) string { return fmt.Sprintf("%s.%d", l.path, n) }
	for n := older - 1; n > 0; n-- {
		if err := os.Rename(name(n), name(n+1)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("put aside an older audit log: %w", err)
		}
	}
	if err := os.Rename(l.path, name(1)); err != nil {
		return fmt.Errorf("put aside the audit log: %w", err)
	}
	full := l.file
	if err := l.open(); err != nil {
		return err
	}
	return full.Close()
}

// Close ends writing.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
