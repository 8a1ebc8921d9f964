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

// restoreToTime restores the database to its state at a point in time.
func (d dbCommand) restoreToTime(ctx context.Context, backupDir string) error {
	if len(d.args) != 1 {
		return &config.UsageError{Message: dbUsage}
	}
	at, err := parseTime(d.args[0])
	if err != nil {
		return err
	}
	state, err := pitr.Restore(backupDir, at, dbadmin.Read)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	if err := dbadmin.Write(&out, state, at); err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "restoring revision %d, the last one up to %s in this host's backups and change log\n",
		state.Rev, at.Format(time.DateTime))
	return d.importDocument(ctx, &out)
}

// parseTime parses a time given by the user. A time without a zone is in this host's time zone.
func parseTime(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04"} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, nil
		}
	}
	return time.Time{}, apierror.New(v1.FailInvalidTimeParam, "'%s' is not a valid time.", text).
		Because("its format is not recognized").Fix(`Use a format such as "2026-12-24 18:00".`)
}
