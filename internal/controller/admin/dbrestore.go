package admin

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	recoveryeffects "github.com/holdfast-storage/holdfast/internal/controller/feature/recovery/effects"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbconfig"
	"github.com/holdfast-storage/holdfast/internal/controller/store/pitr"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/s3"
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

// restoreFromS3 restores the newest backup in a bucket. The URL may continue with the key of a backup.
func (d dbCommand) restoreFromS3(ctx context.Context, c *config.Controller) error {
	if len(d.args) != 1 {
		return &config.UsageError{Message: dbUsage}
	}
	u, err := url.Parse(d.args[0])
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") == "" {
		return &config.UsageError{Message: "the URL must name a bucket, as in https://s3.example.com/BUCKET"}
	}
	if u.User != nil || u.RawQuery != "" {
		return &config.UsageError{Message: "the URL must contain neither credentials nor a query"}
	}
	bucket, prefix, _ := strings.Cut(strings.Trim(u.Path, "/"), "/")
	remote := link.Remote{Endpoint: u.Scheme + "://" + u.Host, Bucket: bucket, Region: os.Getenv("AWS_REGION"),
		AccessKey: os.Getenv("AWS_ACCESS_KEY_ID"), SecretKey: os.Getenv("AWS_SECRET_ACCESS_KEY")}
	if fetch := PassphraseCommand(c.PassphraseCommand); fetch != nil && c.MasterPassphrase == "" {
		if c.MasterPassphrase, err = fetch(ctx); err != nil {
			return fmt.Errorf("%w; repair it, or set MASTER_PASSPHRASE", err)
		}
	}
	if remote.AccessKey == "" || remote.SecretKey == "" || c.MasterPassphrase == "" {
		return &config.UsageError{Message: "set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and MASTER_PASSPHRASE"}
	}
	if file := os.Getenv("AWS_CA_BUNDLE"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("cannot read AWS_CA_BUNDLE: %w", err)
		}
		remote.CA = string(pem)
	}
	remote.Prefix, prefix = recoveryeffects.SplitPath(prefix)
	store, err := s3.New(remote)
	if err != nil {
		return err
	}
	key, export, err := recoveryeffects.Read(ctx, store, prefix, c.MasterPassphrase)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "restoring %s\n", key)
	if err := d.importDocument(ctx, export); err != nil {
		return err
	}
	return dbconfig.RecordLastUsed(c)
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
