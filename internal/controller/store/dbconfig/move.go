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

// ErrDamaged is a database that was read and has something wrong with it.
var ErrDamaged = errors.New("the database is not sound")

// Move copies the database of the settings c to the database of next, and has c name that.
func Move(ctx context.Context, c, next *config.Controller, want string, force bool) (string, error) {
	from := c.DB.RedactedURL()
	if to := next.DB.RedactedURL(); to == from || to != want {
		return "", apierror.New(v1.FailInvalidRequest, "Nothing was moved.").Because("it uses %s already, its settings name %s and the command's settings %s", from, to, want).
			Fix("Name the new database in the section [db] of the controller's own linstor.toml, and do not restart the controller.")
	}
	place, done, err := Open(ctx, next)
	if err != nil {
		return "", err
	}
	defer done()
	r, err := copyFinal(ctx, c, place, force)
	if err == nil {
		err = RecordLastUsed(next)
	}
	if err != nil {
		return "", err
	}
	c.DB = next.DB
	text := fmt.Sprintf("moved %d records from %s to %s, which the controller uses from now on", r.Records, from, want)
	if r.Copy != "" {
		text += "\nwhat was there before is in " + r.Copy
	}
	return text, nil
}

// copyFinal copies the database that the settings name, if it is sound and no controller uses it.
func copyFinal(ctx context.Context, c *config.Controller, to dbadmin.Place, force bool) (none dbadmin.Imported, err error) {
	from, done, err := Open(ctx, c)
	if err != nil {
		return none, err
	}
	defer done()
	if err := CheckUnused(ctx, from); err != nil {
		return none, err
	}
	var export bytes.Buffer
	r, err := from.Export(ctx, &export)
	if err != nil {
		return none, err
	}
	if !r.OK {
		return none, fmt.Errorf("%w: %v; see 'holdfast-controller db check'", ErrDamaged, r.Unsolved)
	}
	return to.Move(ctx, &export, force)
}

// standbyTime is how long a controller that stands by may take to find that the leader has resigned.
const standbyTime = 1500 * time.Millisecond

// CheckUnused refuses a database on which a controller leads or stands by: it would acknowledge changes
// that a copy lacks.
func CheckUnused(ctx context.Context, place dbadmin.Place) error {
	_, shared := place.(dbadmin.Server)
	if shared {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(standbyTime):
		}
	}
	r, err := place.Check(ctx)
	if err != nil {
		return err
	}
	if r.InUseBy != "" || shared && r.Holder != "" {
		return fmt.Errorf("another controller uses %s; stop the other controllers first (and start and stop a controller that was killed)", r.Path)
	}
	return nil
}
