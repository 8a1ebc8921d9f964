// Package sqldb stores the controller's state in PostgreSQL, MariaDB or MySQL. Several controllers may share
// one database.
//
// Invariants: a write is retried until the server confirms it or the timeout expires, and it is never applied
// twice, because each batch has a unique ID. The server is responsible for the integrity of the stored data.
// This package must not interpret the records.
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

// Timeout is how long a write waits for an unresponsive server.
const Timeout = 10 * time.Second

// DB is a database on a server. It is safe for concurrent use.
type DB struct {
	sql *sql.DB
	dialect
	// name identifies the server and database, without credentials.
	name string
	log  *slog.Logger
	// timeout limits one operation, including all its retries.
	timeout time.Duration
}

var _ store.Shared = (*DB)(nil)

// dialect holds the differences between the supported servers.
type dialect struct {
	product string
	// schema creates any missing tables. The statements are idempotent and may run concurrently with those of
	// another controller.
	schema []string
	// isolation is the isolation level of write transactions, which lock every row that they read.
	isolation sql.IsolationLevel
	// lockShared locks the selected row against writes, but not reads, until the transaction ends.
	lockShared string
	// insertMeta inserts a row into the meta table unless it exists.
	insertMeta string
	// put writes records and drop deletes them.
	put  func(ctx context.Context, tx *sql.Tx, rev uint64, changes []store.Change) error
	drop func(ctx context.Context, tx *sql.Tx, changes []store.Change) error
	// bind rewrites the placeholders of a statement into the server's syntax.
	bind func(statement string) string
	// classify classifies an error from the driver.
	classify func(error) errorClass
}

// Open connects to the database and creates any missing tables.
func Open(ctx context.Context, src store.Source, log *slog.Logger) (*DB, error) {
	d, err := connect(ctx, src, log)
	if err != nil {
		return nil, err
	}
	d.log, d.timeout = log, Timeout
	// The server closes idle sessions so that a dead controller's locks are released. Close idle connections
	// before the server does.
	d.sql.SetConnMaxIdleTime(idleConnectionTimeout)
	d.sql.SetMaxIdleConns(4)
	if err := d.prepare(ctx); err != nil {
		return nil, errors.Join(d.openError(err), d.sql.Close())
	}
	return d, nil
}

const (
	// idleConnectionTimeout is how long an unused connection is kept open.
	idleConnectionTimeout = 2 * time.Second
	// idleSessionTimeout is the time after which the server closes an idle session and releases its locks. The other
	// controllers wait this long after a controller's host has failed.
	idleSessionTimeout = 3 * time.Second
)

// Close implements store.Store.
func (d *DB) Close() error { return d.sql.Close() }

// schemaVersion is the schema version that this binary uses.
const schemaVersion = 1

// prepare checks the schema version, and creates the tables of a new database.
func (d *DB) prepare(ctx context.Context) error {
	var version int
	err := d.transact(ctx, func(ctx context.Context, tx *sql.Tx) error {
		return d.readMeta(ctx, tx, metaSchema, "", &version)
	})
	if err != nil && d.classify(err) == classNoTables {
		if err = d.transact(ctx, d.create); err == nil {
			return nil
		}
	}
	if err == nil && version > schemaVersion {
		return newerSchemaError(d.name, version)
	}
	return err
}

func (d *DB) create(ctx context.Context, tx *sql.Tx) error {
	for _, s := range d.schema {
		if _, err := tx.ExecContext(ctx, s); err != nil {
			return fmt.Errorf("cannot create the tables: %w", err)
		}
	}
	for name, value := range map[string]string{
		metaSchema: fmt.Sprint(schemaVersion),
		metaState:  "{}",
		metaLease:  "{}",
		metaNotice: "{}",
	} {
		if _, err := tx.ExecContext(ctx, d.bind(d.insertMeta), name, value); err != nil {
			return fmt.Errorf("cannot initialize the tables: %w", err)
		}
	}
	return nil
}
