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

// The last-used file identifies an external database by its URL, and the SQLite file and the embedded etcd
// cluster by these labels. Paths would be unsuitable, because they change with the mount point. The labels
// are stored on disk and must not change.
const (
	sqliteLabel       = "this host's own database"
	embeddedEtcdLabel = "the database of the members"
)

func lastUsedFile(c *config.Controller) string { return c.DB.Path + ".last-used" }

func databaseName(c *config.Controller) string {
	if c.DB.IsRemote() {
		return c.DB.RedactedURL()
	}
	if MemberDir(c).IsMember() {
		return embeddedEtcdLabel
	}
	return sqliteLabel
}

// RecordLastUsed records that the cluster state is in the configured database.
func RecordLastUsed(c *config.Controller) error {
	return atomicfile.Write(lastUsedFile(c), []byte(databaseName(c)+"\n"))
}

// CheckLastUsed returns an error if the configured database is not the database that was used last, because
// it may be empty or stale.
func CheckLastUsed(ctx context.Context, c *config.Controller) error {
	text, _ := os.ReadFile(lastUsedFile(c)) // without the file, any database is accepted
	last, current := strings.TrimSpace(string(text)), databaseName(c)
	becameMember := last == sqliteLabel && current == embeddedEtcdLabel
	if last == "" || last == current || becameMember {
		return nil
	}
	if last == embeddedEtcdLabel && current == sqliteLabel {
		return apierror.New(v1.FailSQL, "This host was a member of a controller cluster, but is no longer a member.").
			Because("%s no longer exists, and %s is empty or stale", MemberDir(c), c.DB.Path).
			Fix("Join the cluster again with 'holdfast-controller member join', or disable the controller's unit. "+
				"To start with the empty or stale SQLite database anyway, delete %s.", lastUsedFile(c))
	}
	if last == sqliteLabel && !MemberDir(c).IsMember() {
		if r, err := dbadmin.Check(ctx, c.DB.Path); err == nil && r.Kinds["node"] == 0 {
			return nil // a new installation is being set up
		}
	}
	return apierror.New(v1.FailSQL, "The configured database is not the database that the controller used last.").
		Because("the cluster state was in %s, but db.connection_url refers to %s", last, current).
		Fix("To move the cluster state, first undo the change to the [db] section of the configuration file and "+
			"start the controller. Then change the section again and run 'holdfast-controller db move'. "+
			"If the new database already has the current cluster state, delete %s instead.", lastUsedFile(c))
}
