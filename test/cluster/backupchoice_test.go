package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

func TestBackupOfOldSnapshotIsNotTheNewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"})
		time.Sleep(10 * time.Minute) // simulated time
		if b := backUp(t, c, v1.BackupCreate{RscName: "aa", SnapName: "s1"}); b.AgeMS < 600_000 {
			t.Errorf("the backup of an old snapshot is %d ms old", b.AgeMS)
		}
		put(t, c, "n3", "later")
		fresh := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		time.Sleep(time.Minute) // simulated time
		if b := backUp(t, c, v1.BackupCreate{RscName: "aa", SnapName: "s2"}); !b.Success || b.AgeMS != 0 {
			t.Errorf("the backup of an old snapshot is listed as %+v", b)
		}
		c.Must("POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: "new", NodeName: "n3"})
		awaitDisks(t, c, "new", map[string]string{"n3": up})
		reading(t, c, "new", "later", "n3")
		if next := backUp(t, c, v1.BackupCreate{RscName: "aa"}); next.BasedOnID != fresh.ID+".meta" {
			t.Errorf("the next backup is based on %q, want %q", next.BasedOnID, fresh.ID)
		}
	})
}

func TestUnreplicatedRestoreNeedsID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		b := backUp(t, c, v1.BackupCreate{RscName: "data", NodeName: "n2"})
		if !b.Unreplicated || b.OriginNode != "n2" {
			t.Errorf("the backup is listed as %+v", b)
		}
		c.Must("POST", backups+"/restore", v1.BackupRestore{SrcRscName: "data", TargetRscName: "one", NodeName: "n3"})
		backUp(t, c, v1.BackupCreate{RscName: "data", NodeName: "n1"})
		restore := v1.BackupRestore{SrcRscName: "data", TargetRscName: "two", NodeName: "n3"}
		backupRefused(t, c, "POST", backups+"/restore", restore, "'"+b.ID+"' of node 'n2'")
		restore.LastBackup = b.ID
		c.Must("POST", backups+"/restore", restore)
		time.Sleep(time.Minute) // simulated time
		reading(t, c, "two", "precious", "n3")
	})
}

func TestBackupIsFullAfterItsBaseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		base := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		c.Node(base.OriginNode).Machine.Unlink("/pool/aa_00000_" + base.OriginSnap + ".img")
		time.Sleep(5 * time.Minute) // simulated time
		put(t, c, "n3", "later")
		if b := backUp(t, c, v1.BackupCreate{RscName: "aa"}); !b.Success || b.BasedOnID != "" {
			t.Fatalf("the next backup is %+v", b)
		}
		c.Must("POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: "new", NodeName: "n3"})
		awaitDisks(t, c, "new", map[string]string{"n3": up})
		reading(t, c, "new", "later", "n3")
	})
}

func TestRestoreRefusesRenameOfUnknownPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		backUp(t, c, v1.BackupCreate{RscName: "aa"})
		pools := map[string]string{"nosuch": "pool"}
		backupRefused(t, c, "POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: "new",
			NodeName: "n3", StorPoolMap: pools}, "cannot be renamed")
		backupRefused(t, c, "POST", backups+"/info", v1.BackupInfoRequest{SrcRscName: "aa", StorPoolMap: pools},
			"cannot be renamed")
	})
}
