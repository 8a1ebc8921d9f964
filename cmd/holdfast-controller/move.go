package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/conf"
	"github.com/holdfast-storage/holdfast/internal/fault"
	"github.com/holdfast-storage/holdfast/internal/store/dbtool"
)

// move takes the running controller from its database to the database that the settings name by now.
func (d dbCommand) move(ctx context.Context, c *conf.Controller) error {
	if len(d.files) > 0 {
		return &conf.UsageError{What: dbUsage}
	}
	if folderOf(c).Present() {
		return fault.New(v1.FailInvalidRequest, "Nothing was moved.").Because("the controllers keep the database themselves").
			Fix("Remove the other members, and run 'holdfast-controller member dissolve' before you change the section [db].")
	}
	err := whilePaused(ctx, c, func(state pausedState) error {
		if state.From == d.place.String() {
			return fault.New(v1.FailInvalidRequest, "Nothing was moved.").Because("the controller uses %s already", state.From).
				Fix("Name the new database in the section [db] of linstor.toml first, and do not restart the controller.")
		}
		r, err := d.place.Move(ctx, bytes.NewReader(state.Export), d.force)
		if err == nil {
			fmt.Fprintf(d.Out, "moved %d records from %s to %s, which the controller uses from now on\n", r.Records, state.From, r.Path)
		}
		return err
	})
	if errors.Is(err, errNotRunning) {
		return fault.New(v1.FailInvalidRequest, "Nothing was moved.").Because("%v", err).
			Fix("Use 'db export' with the former settings, and 'db import' with the new settings.")
	}
	return err
}

// standbyTime is how long a controller that stands by may take to find that the leader has resigned.
const standbyTime = 1500 * time.Millisecond

// unused refuses a database on which a controller leads or stands by: it would acknowledge changes
// that a copy lacks.
func unused(ctx context.Context, place dbtool.Place) error {
	_, shared := place.(dbtool.Server)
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
