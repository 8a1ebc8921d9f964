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

// health is what examining a database file has found.
type health struct {
	missing bool
	// broken says why the file needs salvage.
	broken  []string
	content content
}

// examine reads everything without changing a byte: SQLite would replay or drop
// the log of a damaged file as soon as it opens it for writing.
func (d *DB) examine(ctx context.Context) (health, error) {
	if !exists(d.path) && size(d.path+"-wal") == 0 {
		return health{missing: true}, nil
	}
	if why := probe(d.path); len(why) > 0 {
		return health{broken: why}, nil
	}
	c, why, err := readSound(ctx, d.path)
	if err != nil {
		return health{}, unreachable(d.path, err)
	}
	if err := checkVersion(d.path, c.schema, newest(d.opt.migrations)); err != nil {
		return health{}, err
	}
	return health{broken: why, content: c}, nil
}

// readSound reads a database through SQLite and says what is broken about its
// structure. An error means that it could not be reached.
func readSound(ctx context.Context, path string) (_ content, broken []string, err error) {
	c, err := connect(ctx, path, true)
	if err != nil {
		if damaged(err) {
			return content{}, []string{err.Error()}, nil
		}
		return content{}, nil, classify(err)
	}
	// A read-only connection cannot fail to close in a way that matters.
	defer func() { _ = c.close() }()
	all, err := c.read(ctx)
	if err == nil {
		broken, err = c.integrityCheck(ctx)
	}
	if err != nil && damaged(err) {
		return all, append(broken, err.Error()), nil
	}
	return all, broken, classify(err)
}

// integrityCheck asks SQLite whether its structure is sound: a free list that names
// pages in use does no harm until the next write.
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

// probe looks for damage that SQLite itself would not report.
func probe(path string) []string {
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
	if !expectedFormat || !modeSound(head, path) {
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
	c, _, err := readSound(ctx, path)
	if err != nil {
		return content{}, unreachable(path, err)
	}
	return c, nil
}

// modeSound checks the journal mode in the header. A backup that was put in place
// is not in log mode yet; beside a log, that is damage, and SQLite would not read
// the log.
func modeSound(head []byte, path string) bool {
	return head[18] == head[19] && (head[18] == 2 || head[18] == 1 && size(path+"-wal") == 0)
}
