package admin

import (
	"bytes"
	"context"
	"fmt"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// rewind puts the state of a moment in place.
func (d dbCommand) rewind(ctx context.Context, copies string) error {
	if len(d.files) != 1 {
		return &config.UsageError{Message: dbUsage}
	}
	at, err := momentOf(d.files[0])
	if err != nil {
		return err
	}
	state, err := pitr.Rewind(copies, at, dbadmin.Read)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := dbadmin.Write(&out, state, at); err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "at %s the database was at revision %d\n", at.Format(time.DateTime), state.Rev)
	return d.putInPlace(ctx, &out)
}

// momentOf reads a time as users write it, in this host's time zone unless it has its own.
func momentOf(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04"} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, nil
		}
	}
	return time.Time{}, apierror.New(v1.FailInvalidTimeParam, "'%s' is no time.", text).Because("it cannot be read").Fix(`Write it like "2026-12-24 18:00".`)
}
