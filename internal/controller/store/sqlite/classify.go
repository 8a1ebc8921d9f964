package sqlite

import (
	"errors"
	"fmt"
	"syscall"

	"modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// resultCode returns the SQLite result code of an error, or 0 if it is not an SQLite error.
func resultCode(err error) int {
	var e *sqlite.Error
	if !errors.As(err, &e) {
		return 0
	}
	return e.Code()
}

func primaryCode(err error) int { return resultCode(err) & 0xff }

// classify converts a write error to the errors of package store.
func classify(err error) error {
	var commit commitError
	switch p := primaryCode(err); {
	case err == nil:
		return nil
	case p == lib.SQLITE_FULL, errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("%w: %w", store.ErrFull, err)
	case p == lib.SQLITE_IOERR && (errors.As(err, &commit) || !isReadError(resultCode(err))):
		return fmt.Errorf("%w: %w", store.ErrUnknownOutcome, err)
	default:
		return err
	}
}

// isReadError reports whether an I/O result code is from a read, and therefore cannot be from a commit.
func isReadError(c int) bool {
	return c == lib.SQLITE_IOERR_READ || c == lib.SQLITE_IOERR_SHORT_READ
}

// isCorruption reports whether a read error means that the file is damaged and can be salvaged, as opposed to
// being inaccessible.
func isCorruption(err error) bool {
	switch primaryCode(err) {
	case 0:
		return errors.Is(err, errBadMeta)
	case lib.SQLITE_CORRUPT, lib.SQLITE_NOTADB, lib.SQLITE_ERROR, lib.SQLITE_SCHEMA, lib.SQLITE_FORMAT,
		lib.SQLITE_MISMATCH, lib.SQLITE_TOOBIG, lib.SQLITE_CONSTRAINT, lib.SQLITE_EMPTY, lib.SQLITE_RANGE,
		lib.SQLITE_NOTFOUND, lib.SQLITE_INTERNAL, lib.SQLITE_PROTOCOL:
		return true
	case lib.SQLITE_IOERR:
		c := resultCode(err)
		return isReadError(c) || c == lib.SQLITE_IOERR_DATA || c == lib.SQLITE_IOERR_CORRUPTFS
	}
	return false
}
