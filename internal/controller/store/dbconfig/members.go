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

// InitMembers takes the cluster from the file of SQLite into a new folder, which gets its name last: no
// controller starts on a part of the cluster. An empty address is the host's name.
func InitMembers(ctx context.Context, c *config.Controller, address string) (string, error) {
	if c.DB.IsRemote() {
		return "", fmt.Errorf("it uses %s; 'db move' it to the file first", c.DB.RedactedURL())
	}
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("find this host's name: %w", err)
	}
	folder, draft := string(MemberDir(c)), MemberDir(c)+".new"
	if err := os.RemoveAll(string(draft)); err != nil {
		return "", fmt.Errorf("remove what a former attempt has left: %w", err)
	}
	defer os.RemoveAll(string(draft))
	if err := draft.Create(name, cmp.Or(address, name)); err != nil {
		return "", err
	}
	db, err := draft.Open(ctx, quietly())
	if err != nil {
		return "", err
	}
	if _, absent := os.Stat(c.DB.Path); !errors.Is(absent, os.ErrNotExist) {
		_, err = copyFinal(ctx, c, dbadmin.Server{Name: folder, Store: db}, false)
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return "", err
	}
	if err := atomicfile.Rename(string(draft), folder); err != nil {
		return "", err
	}
	return fmt.Sprintf("The database is in %s from now on; 'holdfast-controller member add NAME' lets other hosts join.", folder), RecordLastUsed(c)
}

// DissolveMembers puts the members' folder aside once the file of SQLite has its content.
func DissolveMembers(ctx context.Context, c *config.Controller) (string, error) {
	if _, err := copyFinal(ctx, c, dbadmin.File(c.DB.Path), true); err != nil {
		return "", err
	}
	folder := string(MemberDir(c))
	aside := folder + "-until-" + time.Now().UTC().Format("20060102T150405Z")
	if err := atomicfile.Rename(folder, aside); err != nil {
		return "", err
	}
	return fmt.Sprintf("The database is in %s from now on; %s can be removed.", c.DB.Path, aside), RecordLastUsed(c)
}
