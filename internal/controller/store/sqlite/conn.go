package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"

	_ "modernc.org/sqlite" // the driver
)

// pageSize is the page size of every database that this package creates. It is fixed because it cannot be
// read from a damaged header.
const pageSize = 4096

// conn is the single connection of a store, with its prepared statements. It is not safe for concurrent use.
type conn struct {
	db  *sql.DB
	c   *sql.Conn
	sum checksummer

	putMeta, getMeta, getSum, putRow, delRow *sql.Stmt
}

// dsn returns the data source name for a database file. secure_delete overwrites deleted content, so that a
// deleted row cannot be recovered from a damaged file by mistake.
func dsn(path string, readOnly bool) string {
	q := url.Values{"_pragma": {"busy_timeout(5000)", "trusted_schema(OFF)", "temp_store(MEMORY)",
		"cell_size_check(ON)", "cache_size(-65536)"}}
	if readOnly {
		q.Set("mode", "ro")
	} else {
		q["_pragma"] = append(q["_pragma"], fmt.Sprintf("page_size(%d)", pageSize), "journal_mode(WAL)",
			"synchronous(FULL)", "secure_delete(ON)", "journal_size_limit(67108864)")
	}
	u := url.URL{Scheme: "file", Path: path, RawQuery: q.Encode()}
	return u.String()
}

func connect(ctx context.Context, path string, readOnly bool) (*conn, error) {
	db, err := sql.Open("sqlite", dsn(path, readOnly))
	if err != nil {
		return nil, fmt.Errorf("cannot open %s: %w", path, err)
	}
	db.SetMaxOpenConns(1)
	c, err := db.Conn(ctx)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot open %s: %w", path, err), db.Close())
	}
	return &conn{db: db, c: c}, nil
}

// prepare prepares the statements. The tables must exist.
func (c *conn) prepare(ctx context.Context) error {
	for _, p := range []struct {
		into **sql.Stmt
		text string
	}{
		{&c.putMeta, "INSERT OR REPLACE INTO meta (name, value, sum) VALUES (?, ?, ?)"},
		{&c.getMeta, selectMeta},
		{&c.getSum, "SELECT sum FROM object WHERE kind = ? AND key = ?"},
		{&c.putRow, "INSERT OR REPLACE INTO object (kind, key, rev, data, sum) VALUES (?, ?, ?, ?, ?)"},
		{&c.delRow, "DELETE FROM object WHERE kind = ? AND key = ?"},
	} {
		s, err := c.c.PrepareContext(ctx, p.text)
		if err != nil {
			return fmt.Errorf("cannot prepare statement: %w", err)
		}
		*p.into = s
	}
	return nil
}

// commitError marks an error of the commit itself, after which the outcome may be unknown.
type commitError struct{ err error }

func (e commitError) Error() string { return "commit: " + e.err.Error() }
func (e commitError) Unwrap() error { return e.err }

// write runs f in a write transaction. Canceling ctx aborts the transaction between statements, but never
// interrupts the commit.
func (c *conn) write(ctx context.Context, f func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	// Run statements without cancellation, which would cost a goroutine per statement.
	txCtx := context.WithoutCancel(ctx)
	if _, err := c.c.ExecContext(txCtx, "BEGIN IMMEDIATE"); err != nil {
		return fmt.Errorf("cannot begin transaction: %w", err)
	}
	err := f(txCtx)
	if err == nil {
		err = ctx.Err()
	}
	if err == nil {
		if _, err = c.c.ExecContext(txCtx, "COMMIT"); err == nil {
			return nil
		}
		err = commitError{err}
	}
	// After some errors SQLite has already rolled back, so this statement may fail.
	_, _ = c.c.ExecContext(txCtx, "ROLLBACK")
	return err
}

func (c *conn) close() error {
	var errs []error
	for _, s := range []*sql.Stmt{c.putMeta, c.getMeta, c.getSum, c.putRow, c.delRow} {
		if s != nil {
			errs = append(errs, s.Close())
		}
	}
	return errors.Join(append(errs, c.c.Close(), c.db.Close())...)
}
