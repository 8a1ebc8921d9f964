package sqlite

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
)

// health is the result of examining a database file.
type health struct {
	missing bool
	// damageReasons lists the reasons why the file must be salvaged.
	damageReasons []string
	content       content
}

// examine reads the database without modifying it. SQLite would replay or discard the write-ahead log of a
// damaged file as soon as it opened the file for writing.
func (d *DB) examine(ctx context.Context) (health, error) {
	if !exists(d.path) && fileSize(d.path+"-wal") == 0 {
		return health{missing: true}, nil
	}
	if reasons := probeDamage(d.path); len(reasons) > 0 {
		return health{damageReasons: reasons}, nil
	}
	c, reasons, err := readChecked(ctx, d.path)
	if err != nil {
		return health{}, inaccessibleError(d.path, err)
	}
	if err := checkVersion(d.path, c.schema, latestVersion(d.opt.migrations)); err != nil {
		return health{}, err
	}
	return health{damageReasons: reasons, content: c}, nil
}

// readChecked reads a database through SQLite and describes any structural damage. An error means that the
// file is inaccessible.
func readChecked(ctx context.Context, path string) (_ content, broken []string, err error) {
	c, err := connect(ctx, path, true)
	if err != nil {
		if isCorruption(err) {
			return content{}, []string{err.Error()}, nil
		}
		return content{}, nil, classify(err)
	}
	// An error closing a read-only connection is harmless.
	defer func() { _ = c.close() }()
	all, err := c.read(ctx)
	if err == nil {
		broken, err = c.integrityCheck(ctx)
	}
	if err != nil && isCorruption(err) {
		return all, append(broken, err.Error()), nil
	}
	return all, broken, classify(err)
}

// integrityCheck runs SQLite's integrity check. It finds damage that reading does not, such as a free list
// that contains pages in use, which is harmless only until the next write.
func (c *conn) integrityCheck(ctx context.Context) ([]string, error) {
	rows, err := c.c.QueryContext(ctx, "PRAGMA integrity_check(5)")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var out []string
	for rows.Next() {
		var line string
		if err := rows.Scan(&line); err != nil {
			return out, err
		}
		if line != "ok" {
			out = append(out, line)
		}
	}
	return out, rows.Err()
}

// probeDamage looks for damage that SQLite itself would not report.
func probeDamage(path string) []string {
	return slices.DeleteFunc([]string{checkHeader(path), checkWALFile(path)}, func(s string) bool { return s == "" })
}

// checkHeader describes the damage to the header of the database file, or returns "" if there is none.
func checkHeader(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return "the database file is missing, but its write-ahead log exists"
	}
	defer f.Close()
	head := make([]byte, 100)
	switch n, err := f.ReadAt(head, 0); {
	case n == 0 && errors.Is(err, io.EOF):
		return "the database file is empty"
	case err != nil:
		return fmt.Sprintf("the header of the database file cannot be read: %v", err)
	case string(head[:16]) != "SQLite format 3\x00":
		return "the file is not an SQLite database"
	}
	// No reserved bytes per page, text in UTF-8, and the page size of every database created here.
	expectedFormat := head[20] == 0 && head[59] == 1 && binary.BigEndian.Uint16(head[16:]) == pageSize
	if !expectedFormat || !isJournalModeValid(head, path) {
		return "the header of the database file is damaged"
	}
	return ""
}

func checkWALFile(path string) string {
	b, err := os.ReadFile(path + "-wal")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Sprintf("the write-ahead log cannot be read: %v", err)
	}
	return checkWAL(b)
}

// readDamaged returns the rows that SQLite can still read from a damaged database and whose checksums
// match. A file with a damaged header is not opened, because SQLite might delete its write-ahead log.
func readDamaged(ctx context.Context, path string) (content, error) {
	if checkHeader(path) != "" {
		return content{}, nil
	}
	c, _, err := readChecked(ctx, path)
	if err != nil {
		return content{}, inaccessibleError(path, err)
	}
	return c, nil
}

// isJournalModeValid checks the journal mode in the header. The mode is normally WAL, but a freshly restored
// backup is still in rollback-journal mode. That mode indicates damage if a write-ahead log exists, because
// SQLite would ignore the log.
func isJournalModeValid(head []byte, path string) bool {
	const rollbackJournal, wal = 1, 2
	mode := head[18]
	if mode != head[19] {
		return false
	}
	return mode == wal || (mode == rollbackJournal && fileSize(path+"-wal") == 0)
}
