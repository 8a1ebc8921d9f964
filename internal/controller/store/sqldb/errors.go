package sqldb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// errorClass classifies an error returned by a database driver.
type errorClass int

const (
	// classUnknown errors do not come from the server; usually the connection has failed.
	classUnknown errorClass = iota
	// classBusy errors are transient.
	classBusy
	// classNoTables means that the tables do not exist.
	classNoTables
	classNoDatabase
	classFull
	classReadOnly
	classDenied
	classOther
)

// connect selects the driver and dialect by the URL scheme.
func connect(ctx context.Context, src store.Source, _ *slog.Logger) (*DB, error) {
	d := &DB{}
	var err error
	switch {
	case strings.HasPrefix(src.URL, "jdbc:postgresql:"):
		d.dialect = postgres()
		d.sql, d.name, err = openPostgres(src)
	case strings.HasPrefix(src.URL, "jdbc:mariadb:"), strings.HasPrefix(src.URL, "jdbc:mysql:"):
		d.dialect = mariadb()
		d.sql, d.name, err = openMySQL(ctx, src)
	default:
		err = errors.New("it must start with jdbc:postgresql://, jdbc:mariadb:// or jdbc:mysql://")
	}
	if err != nil {
		return nil, apierror.New(v1.FailSQL, "db.connection_url cannot be used.").Because("%v", err).
			Fix("Use jdbc:postgresql://HOST/DATABASE or jdbc:mariadb://HOST/DATABASE, " +
				"and set the user and password in db.user and db.password.")
	}
	return d, nil
}

// openError explains why the database cannot be used at startup.
func (d *DB) openError(err error) error {
	if _, ok := apierror.As(err); ok {
		return err
	}
	apiErr := apierror.New(v1.FailSQL, "The controller's database %s cannot be used.", d.name).
		Because("%s: %v", d.product, err).Wrap(err)
	switch d.classify(err) {
	case classNoDatabase:
		return apiErr.Fix("Create the database on the server, or correct db.connection_url.")
	case classDenied:
		return apiErr.Fix("Correct db.user and db.password, and allow this user to create and modify tables in " +
			"the database.")
	case classReadOnly:
		return apiErr.Fix("The server is read-only. Set db.connection_url to the writable server.")
	}
	return apiErr.Fix("Check that the server is running and reachable from this host, " +
		"and that db.connection_url is correct.")
}

// translateError converts a driver error to an error of package store, or to an error that the user can act
// on.
func (d *DB) translateError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, store.ErrUnknownOutcome), errors.Is(err, store.ErrDeposed), errors.Is(err, store.ErrLeaseHeld),
		errors.Is(err, store.ErrStale),
		errors.Is(err, context.Canceled):
		return err
	}
	switch d.classify(err) {
	case classFull:
		return fmt.Errorf("%w: %w", store.ErrFull, err)
	case classReadOnly:
		return d.writeError(err).
			Fix("The server is currently read-only, possibly after a failover. " +
				"Check the server and run the command again.")
	case classDenied:
		return d.writeError(err).
			Fix("Grant the user db.user write access to the tables holdfast_meta and holdfast_object.")
	}
	if d.isRetryable(err) {
		return d.writeError(err).Fix("Check the database server %s and run the command again. Nothing was changed.",
			d.name).WithStatus(503)
	}
	return err
}

func (d *DB) writeError(err error) *apierror.Error {
	return apierror.New(v1.FailSQL, "The change cannot be written to the controller's database.").
		Because("%s: %v", d.product, err).Wrap(err)
}

func newerSchemaError(name string, version int) error {
	return apierror.New(v1.FailSQL, "The database %s cannot be used by this version of Holdfast.", name).
		Because("Its schema version is %d; this version supports schema versions up to %d.", version, schemaVersion).
		Fix("Start the newer version again.")
}
