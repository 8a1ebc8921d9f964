package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// transact runs f in a transaction, again and again while the server cannot be reached or
// has given it up. f must see for itself whether an earlier try was stored after all: the
// answer to a commit may have been lost. store.ErrUnknownOutcome says that this is not
// known in the end.
func (d *DB) transact(ctx context.Context, f func(context.Context, *sql.Tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, d.patience)
	defer cancel()
	doubt := false
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := d.once(ctx, f)
		if err == nil {
			return nil
		}
		// Even an error from the server, such as a shutdown, can follow a durable commit.
		if _, ok := errors.AsType[commitError](err); ok {
			doubt = true
		}
		if !d.passing(err) {
			return store.Outcome(err, doubt)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return store.Outcome(err, doubt)
		}
	}
}

// commitError is an error of the commit itself, after which the outcome may be unknown.
type commitError struct{ error }

func (e commitError) Unwrap() error { return e.error }

func (d *DB) once(ctx context.Context, f func(context.Context, *sql.Tx) error) error {
	tx, err := d.sql.BeginTx(ctx, &sql.TxOptions{Isolation: d.isolation})
	if err != nil {
		return err
	}
	if err := f(ctx, tx); err != nil {
		// The server gives up what is not committed, also if it does not hear of this.
		_ = tx.Rollback()
		return err
	}
	if err := tx.Commit(); err != nil {
		return commitError{err}
	}
	return nil
}

// passing tells whether it may help to try again.
func (d *DB) passing(err error) bool {
	if errors.Is(err, context.Canceled) {
		return false
	}
	if v := d.judge(err); v != unclear {
		return v == busy
	}
	_, network := errors.AsType[net.Error](err)
	_, commit := errors.AsType[commitError](err)
	return network || commit || errors.Is(err, mysql.ErrInvalidConn) || pgconn.SafeToRetry(err) || errors.Is(err, pgconn.ErrConnClosed) || errors.Is(err, driver.ErrBadConn) || errors.Is(err, sql.ErrConnDone) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.DeadlineExceeded)
}
