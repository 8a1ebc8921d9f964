package dbconfig

import (
	"context"
	"os"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/dbadmin"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/config"
)

// Names for the file of SQLite and for the members' folder, wherever their directory is mounted.
const (
	ownDatabase     = "this host's own database"
	membersDatabase = "the database of the members"
)

func lastUsedFile(c *config.Controller) string { return c.DB.Path + ".last-used" }

func databaseName(c *config.Controller) string {
	if c.DB.IsRemote() {
		return c.DB.RedactedURL()
	}
	if MemberDir(c).Present() {
		return membersDatabase
	}
	return ownDatabase
}

// RecordLastUsed remembers that the cluster is in the database that the settings name.
func RecordLastUsed(c *config.Controller) error {
	return atomicfile.Write(lastUsedFile(c), []byte(databaseName(c)+"\n"))
}

// CheckLastUsed refuses settings that lead away from the cluster, to a database that is empty or old.
func CheckLastUsed(ctx context.Context, c *config.Controller) error {
	text, _ := os.ReadFile(lastUsedFile(c)) // without it nothing speaks against the settings
	last, now := strings.TrimSpace(string(text)), databaseName(c)
	if last == "" || last == now || last == ownDatabase && now == membersDatabase {
		return nil
	}
	if last == membersDatabase && now == ownDatabase {
		return apierror.New(v1.FailSQL, "This host was one of several controllers, and is no member any more.").
			Because("%s is gone, and %s is empty or old", MemberDir(c), c.DB.Path).
			Fix("Let it join again with 'holdfast-controller member join', or disable its unit. To run on that file all the same, remove %s.", lastUsedFile(c))
	}
	if last == ownDatabase && !MemberDir(c).Present() {
		if r, err := dbadmin.Check(ctx, c.DB.Path); err == nil && r.Kinds["node"] == 0 {
			return nil // a new installation is being set up
		}
	}
	return apierror.New(v1.FailSQL, "The settings name another database than the controller has used last.").
		Because("the cluster was in %s, and db.connection_url leads to %s", last, now).
		Fix("Put the section [db] back, start the controller, change the section and run 'holdfast-controller db move'. "+
			"If the new database has the cluster as it is now, remove %s.", lastUsedFile(c))
}
