package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

// transact runs f in a transaction, and retries while the server is unreachable or aborts the transaction.
// The response to a commit may be lost, so f must detect whether an earlier attempt was committed. If that
// remains unknown, transact returns store.ErrUnknownOutcome.
func (d *DB) transact(ctx context.Context, f func(context.Context, *sql.Tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	unconfirmed := false
	for backoff := 20 * time.Millisecond; ; backoff = min(2*backoff, time.Second) {
		err := d.attempt(ctx, f)
		if err == nil {
			return nil
		}
		// Even an error from the server, such as a shutdown, can follow a durable commit.
		if _, ok := errors.AsType[commitError](err); ok {
			unconfirmed = true
		}
		if !d.isRetryable(err) {
			return store.FinalError(err, unconfirmed)
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return store.FinalError(err, unconfirmed)
		}
	}
}

// commitError is an error of the commit itself, after which the outcome may be unknown.
type commitError struct{ error }

func (e commitError) Unwrap() error { return e.error }

func (d *DB) attempt(ctx context.Context, f func(context.Context, *sql.Tx) error) error {
	tx, err := d.sql.BeginTx(ctx, &sql.TxOptions{Isolation: d.isolation})
	if err != nil {
		return err
	}
	if err := f(ctx, tx); err != nil {
		// The server discards an uncommitted transaction even if the rollback does not reach it.
		_ = tx.Rollback()
		return err
	}
	if err := tx.Commit(); err != nil {
		return commitError{err}
	}
	return nil
}

// isRetryable reports whether retrying after err may succeed.
func (d *DB) isRetryable(err error) bool {
	if errors.Is(err, context.Canceled) {
		return false
	}
	if class := d.classify(err); class != classUnknown {
		return class == classBusy
	}
	_, network := errors.AsType[net.Error](err)
	_, commit := errors.AsType[commitError](err)
	if network || commit || pgconn.SafeToRetry(err) {
		return true
	}
	connectionErrors := []error{
		mysql.ErrInvalidConn, pgconn.ErrConnClosed, driver.ErrBadConn, sql.ErrConnDone,
		io.EOF, io.ErrUnexpectedEOF, context.DeadlineExceeded,
	}
	return slices.ContainsFunc(connectionErrors, func(target error) bool { return errors.Is(err, target) })
}
