package dbconfig

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// ErrDamaged means that a database was read but is damaged.
var ErrDamaged = errors.New("the database is damaged")

// Move copies the database configured in c to the database configured in next, and updates c to refer to the
// new database. want is the URL of the destination according to the settings of the 'db move' command; it
// must match next.
func Move(ctx context.Context, c, next *config.Controller, want string, force bool) (string, error) {
	from := c.DB.RedactedURL()
	if to := next.DB.RedactedURL(); to == from || to != want {
		return "", apierror.New(v1.FailInvalidRequest, "The database was not moved.").
			Because("the controller uses %s, its settings specify %s, and the command's settings specify %s",
				from, to, want).
			Fix("Configure the new database in the [db] section of the controller's own linstor.toml, " +
				"and do not restart the controller.")
	}
	db, closeDB, err := Open(ctx, next)
	if err != nil {
		return "", err
	}
	defer closeDB()
	r, err := copyUnused(ctx, c, db, force)
	if err == nil {
		err = RecordLastUsed(next)
	}
	if err != nil {
		return "", err
	}
	c.DB = next.DB
	text := fmt.Sprintf("moved %d records from %s to %s, which the controller now uses", r.Records, from, want)
	if r.Backup != "" {
		text += "\nthe destination database was not empty; its previous content was saved to " + r.Backup
	}
	return text, nil
}

// copyUnused copies the configured database, provided that it is intact and no controller is using it.
func copyUnused(
	ctx context.Context, c *config.Controller, dst dbadmin.Database, force bool,
) (zero dbadmin.ImportResult, err error) {
	src, closeDB, err := Open(ctx, c)
	if err != nil {
		return zero, err
	}
	defer closeDB()
	if err := CheckUnused(ctx, src); err != nil {
		return zero, err
	}
	var export bytes.Buffer
	r, err := src.Export(ctx, &export)
	if err != nil {
		return zero, err
	}
	if !r.OK {
		return zero, fmt.Errorf("%w: %v; see 'holdfast-controller db check'", ErrDamaged, r.Unresolved)
	}
	return dst.Move(ctx, &export, force)
}

// standbyTakeoverTime is how long a standby controller may take to notice that the leader has resigned.
const standbyTakeoverTime = 1500 * time.Millisecond

// CheckUnused returns an error if a leader or a standby controller is using the database. Such a controller
// could acknowledge changes that would be missing from a copy.
func CheckUnused(ctx context.Context, db dbadmin.Database) error {
	_, shared := db.(dbadmin.Server)
	if shared {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(standbyTakeoverTime):
		}
	}
	r, err := db.Check(ctx)
	if err != nil {
		return err
	}
	if r.InUseBy != "" || (shared && r.Holder != "") {
		return fmt.Errorf("another controller is using %s; stop the other controllers first (if a controller was "+
			"killed, start it and stop it again)", r.Path)
	}
	return nil
}
