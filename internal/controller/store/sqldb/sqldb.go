// Package sqldb keeps the controller's state in a database server: PostgreSQL,
// MariaDB or MySQL. Several controllers may share one database.
//
// Invariant: a write is repeated until the server has confirmed it or the time is over,
// and it is never made twice: each batch bears a mark of its own. The server looks after
// the integrity of what it stores; this package must not know what the records mean.
package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// Patience is how long a change waits for a server that does not answer.
const Patience = 10 * time.Second

// DB is a database on a server. It is safe for concurrent use.
type DB struct {
	sql *sql.DB
	dialect
	// where names server and database, without user and password.
	where string
	log   *slog.Logger
	// patience bounds one call, with all its repetitions.
	patience time.Duration
}

var _ store.Shared = (*DB)(nil)

// dialect is in what the servers differ.
type dialect struct {
	product string
	// schema makes the tables where they are missing. All of it may run again, and at the
	// same time as another controller's.
	schema []string
	// isolation is that of transactions that write. All that they read, they lock.
	isolation sql.IsolationLevel
	// forKeeping lets others read a row that is read, but not write it, until the transaction
	// ends.
	forKeeping string
	// keep makes a row of the meta table unless there is one.
	keep string
	// put and drop write and delete records.
	put  func(ctx context.Context, tx *sql.Tx, rev uint64, changes []store.Change) error
	drop func(ctx context.Context, tx *sql.Tx, changes []store.Change) error
	// bind numbers the placeholders of a statement as the server wants them.
	bind func(statement string) string
	// judge says what an error of the server means.
	judge func(error) verdict
}

// Open connects to the database and makes its tables where they are missing.
func Open(ctx context.Context, from store.Source, log *slog.Logger) (*DB, error) {
	d, err := connect(ctx, from, log)
	if err != nil {
		return nil, err
	}
	d.log, d.patience = log, Patience
	// The connections of a dead controller would keep what it has locked. Servers end idle
	// ones after session limits that are longer than this.
	d.sql.SetConnMaxIdleTime(idleConnection)
	d.sql.SetMaxIdleConns(4)
	if err := d.prepare(ctx); err != nil {
		return nil, errors.Join(d.openFault(err), d.sql.Close())
	}
	return d, nil
}

const (
	// idleConnection is how long an unused connection is kept.
	idleConnection = 2 * time.Second
	// idleSession is after how long the server ends a session that does nothing, with what
	// it has locked: so long the others wait after a controller's machine has died.
	idleSession = 3 * time.Second
)

// Close implements store.Store.
func (d *DB) Close() error { return d.sql.Close() }

// schemaVersion is that of the tables of this program.
const schemaVersion = 1

// prepare makes the tables of a new database.
func (d *DB) prepare(ctx context.Context) error {
	var have int
	err := d.transact(ctx, func(ctx context.Context, tx *sql.Tx) error { return d.readMeta(ctx, tx, metaSchema, "", &have) })
	if err != nil && d.judge(err) == missing {
		if err = d.transact(ctx, d.create); err == nil {
			return nil
		}
	}
	if err == nil && have > schemaVersion {
		return newerSchema(d.where, have)
	}
	return err
}

func (d *DB) create(ctx context.Context, tx *sql.Tx) error {
	for _, s := range d.schema {
		if _, err := tx.ExecContext(ctx, s); err != nil {
			return fmt.Errorf("make the tables: %w", err)
		}
	}
	for name, value := range map[string]string{metaSchema: fmt.Sprint(schemaVersion), metaState: "{}", metaLease: "{}", metaNotice: "{}"} {
		if _, err := tx.ExecContext(ctx, d.bind(d.keep), name, value); err != nil {
			return fmt.Errorf("fill the tables: %w", err)
		}
	}
	return nil
}
