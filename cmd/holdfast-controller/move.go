package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// move takes the running controller from its database to the database that the settings name by now.
func (d dbCommand) move(ctx context.Context, c *config.Controller) error {
	if len(d.files) > 0 {
		return &config.UsageError{What: dbUsage}
	}
	if folderOf(c).Present() {
		return apierror.New(v1.FailInvalidRequest, "Nothing was moved.").Because("the controllers keep the database themselves").
			Fix("Remove the other members, and run 'holdfast-controller member dissolve' before you change the section [db].")
	}
	err := order{Verb: "move", To: c.DB.Shown(), Force: d.force}.give(ctx, c, d.Out)
	if errors.Is(err, errNotRunning) {
		return apierror.New(v1.FailInvalidRequest, "Nothing was moved.").Because("%v", err).
			Fix("Use 'db export' with the former settings, and 'db import' with the new settings.")
	}
	return err
}

// moveDatabase copies the database of the settings c to the database of next, and has c name that.
func moveDatabase(ctx context.Context, c, next *config.Controller, o order) (string, error) {
	from := c.DB.Shown()
	if to := next.DB.Shown(); to == from || to != o.To {
		return "", apierror.New(v1.FailInvalidRequest, "Nothing was moved.").Because("it uses %s already, its settings name %s and the command's settings %s", from, to, o.To).
			Fix("Name the new database in the section [db] of the controller's own linstor.toml, and do not restart the controller.")
	}
	place, done, err := placeOf(ctx, next)
	if err != nil {
		return "", err
	}
	defer done()
	r, err := copyFinal(ctx, c, place, o.Force)
	if err == nil {
		err = noteDatabase(next)
	}
	if err != nil {
		return "", err
	}
	c.DB = next.DB
	text := fmt.Sprintf("moved %d records from %s to %s, which the controller uses from now on", r.Records, from, o.To)
	if r.Copy != "" {
		text += "\nwhat was there before is in " + r.Copy
	}
	return text, nil
}

// copyFinal copies the database that the settings name, if it is sound and no controller uses it.
func copyFinal(ctx context.Context, c *config.Controller, to dbadmin.Place, force bool) (none dbadmin.Imported, err error) {
	from, done, err := placeOf(ctx, c)
	if err != nil {
		return none, err
	}
	defer done()
	if err := unused(ctx, from); err != nil {
		return none, err
	}
	var export bytes.Buffer
	r, err := from.Export(ctx, &export)
	if err != nil {
		return none, err
	}
	if !r.OK {
		return none, fmt.Errorf("%w: %v; see 'holdfast-controller db check'", errUnsound, r.Unsolved)
	}
	return to.Move(ctx, &export, force)
}

// standbyTime is how long a controller that stands by may take to find that the leader has resigned.
const standbyTime = 1500 * time.Millisecond

// unused refuses a database on which a controller leads or stands by: it would acknowledge changes
// that a copy lacks.
func unused(ctx context.Context, place dbadmin.Place) error {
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
