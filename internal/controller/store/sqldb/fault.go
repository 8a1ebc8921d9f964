package sqldb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// verdict is what an error of a server means.
type verdict int

const (
	// unclear errors are none of the server's: the way to it is at fault.
	unclear verdict = iota
	// busy goes away by itself.
	busy
	// missing means that the tables are not there.
	missing
	noDatabase
	full
	readOnly
	denied
	other
)

// connect finds the server's kind by the URL.
func connect(ctx context.Context, from store.Source, _ *slog.Logger) (*DB, error) {
	d := &DB{}
	var err error
	switch {
	case strings.HasPrefix(from.URL, "jdbc:postgresql:"):
		d.dialect = postgres()
		d.sql, d.where, err = openPostgres(from)
	case strings.HasPrefix(from.URL, "jdbc:mariadb:"), strings.HasPrefix(from.URL, "jdbc:mysql:"):
		d.dialect = mariadb()
		d.sql, d.where, err = openMySQL(ctx, from)
	default:
		err = errors.New("it is neither jdbc:postgresql://…, jdbc:mariadb://… nor jdbc:mysql://…")
	}
	if err != nil {
		return nil, apierror.New(v1.FailSQL, "db.connection_url cannot be used.").Because("%v", err).
			Fix("Write it as jdbc:postgresql://HOST/DATABASE or jdbc:mariadb://HOST/DATABASE, and user and password in their own settings.")
	}
	return d, nil
}

// openFault is why a database cannot be used at the start.
func (d *DB) openFault(err error) error {
	if _, ok := apierror.As(err); ok {
		return err
	}
	f := apierror.New(v1.FailSQL, "The controller's database %s cannot be used.", d.where).Because("%s: %v", d.product, err).Wrap(err)
	switch d.judge(err) {
	case noDatabase:
		return f.Fix("Create the database on the server, or correct db.connection_url.")
	case denied:
		return f.Fix("Correct db.user and db.password, and let this user create and change tables in the database.")
	case readOnly:
		return f.Fix("The server takes no changes; name the one that does in db.connection_url.")
	}
	return f.Fix("See whether the server runs and can be reached from here, and whether db.connection_url is right.")
}

// fault turns an error of a call into the port's errors and into what a user can act on.
func (d *DB) fault(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, store.ErrUnknownOutcome), errors.Is(err, store.ErrDeposed), errors.Is(err, store.ErrHeld), errors.Is(err, store.ErrStale),
		errors.Is(err, context.Canceled):
		return err
	}
	switch d.judge(err) {
	case full:
		return fmt.Errorf("%w: %w", store.ErrFull, err)
	case readOnly:
		return d.refused(err).Fix("The server takes no changes at present, maybe because another one took its place; see to the server and repeat the command.")
	case denied:
		return d.refused(err).Fix("Give the user db.user back the right to change the tables holdfast_meta and holdfast_object.")
	}
	if d.passing(err) {
		return d.refused(err).Fix("See to the database server %s and repeat the command. Nothing was changed.", d.where).WithStatus(503)
	}
	return err
}

func (d *DB) refused(err error) *apierror.Error {
	return apierror.New(v1.FailSQL, "The controller's database does not take the change.").Because("%s: %v", d.product, err).Wrap(err)
}

func newerSchema(where string, have int) error {
	return apierror.New(v1.FailSQL, "The database %s cannot be used by this version of Holdfast.", where).
		Because("Its schema version is %d; this program knows versions up to %d.", have, schemaVersion).
		Fix("Start the newer version again.")
}
