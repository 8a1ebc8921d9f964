package dbconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// InitMembers copies the cluster state from the SQLite file into a new member directory. The directory is
// renamed into place last, so that a controller never starts with partial state. An empty address means the
// host name.
func InitMembers(ctx context.Context, c *config.Controller, address string) (string, error) {
	if c.DB.IsRemote() {
		return "", fmt.Errorf("it uses %s; move it to the SQLite file with 'db move' first", c.DB.RedactedURL())
	}
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("cannot determine the host name: %w", err)
	}
	dir, tmpDir := string(MemberDir(c)), MemberDir(c)+".new"
	if err := os.RemoveAll(string(tmpDir)); err != nil {
		return "", fmt.Errorf("cannot remove the leftovers of a previous attempt: %w", err)
	}
	defer os.RemoveAll(string(tmpDir))
	if err := tmpDir.Create(name, cmp.Or(address, name)); err != nil {
		return "", err
	}
	db, err := tmpDir.Open(ctx, discardLogger())
	if err != nil {
		return "", err
	}
	if _, statErr := os.Stat(c.DB.Path); !errors.Is(statErr, os.ErrNotExist) {
		_, err = copyUnused(ctx, c, dbadmin.Server{Name: dir, Store: db}, false)
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return "", err
	}
	if err := atomicfile.Rename(string(tmpDir), dir); err != nil {
		return "", err
	}
	return fmt.Sprintf("The database is now in %s. Add other hosts with 'holdfast-controller member add NAME'.",
		dir), RecordLastUsed(c)
}

// DissolveMembers copies the cluster state back to the SQLite file, and then renames the member directory.
func DissolveMembers(ctx context.Context, c *config.Controller) (string, error) {
	if _, err := copyUnused(ctx, c, dbadmin.File(c.DB.Path), true); err != nil {
		return "", err
	}
	dir := string(MemberDir(c))
	retiredDir := dir + "-until-" + time.Now().UTC().Format("20060102T150405Z")
	if err := atomicfile.Rename(dir, retiredDir); err != nil {
		return "", err
	}
	return fmt.Sprintf("The database is now in %s. You can delete %s.", c.DB.Path, retiredDir), RecordLastUsed(c)
}
