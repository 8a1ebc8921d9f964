package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// TestCompleteBackupIsNeverWiped checks that an error after the manifest was written does not delete the backup.
func TestCompleteBackupIsNeverWiped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		c.Bucket.Fail(func(op, key string) error {
			if op == "Delete" && strings.Contains(key, ".claim-") {
				return fmt.Errorf("no response: %w", shipping.ErrPermanent)
			}
			return nil
		})
		snap := c.Must("POST", backups, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(time.Minute) // simulated time
		b := awaitBackup(t, c, snap)
		if why := backupNeeds(c); !b.Success || why != "" {
			t.Fatalf("backup %+v, alerts %q", b, why)
		}
		c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: b.ID, TargetRscName: "back", NodeName: "n3"})
		awaitDisks(t, c, "back", map[string]string{"n3": up})
		reading(t, c, "back", "before", "n3")
	})
}
