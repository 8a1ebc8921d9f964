package backup_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestBackupOfOldSnapshotIsNotTheNewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"})
		time.Sleep(10 * time.Minute) // simulated time
		if b := c.BackUp(v1.BackupCreate{RscName: "aa", SnapName: "s1"}); b.AgeMS < 600_000 {
			t.Errorf("the backup of an old snapshot is %d ms old", b.AgeMS)
		}
		c.WriteData("n3", "later")
		fresh := c.BackUp(v1.BackupCreate{RscName: "aa"})
		time.Sleep(time.Minute) // simulated time
		if b := c.BackUp(v1.BackupCreate{RscName: "aa", SnapName: "s2"}); !b.Success || b.AgeMS != 0 {
			t.Errorf("the backup of an old snapshot is listed as %+v", b)
		}
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			SrcRscName:    "aa",
			TargetRscName: "new",
			NodeName:      "n3",
		})
		c.AwaitDisks("new", map[string]string{"n3": "UpToDate"})
		c.ExpectData("new", "later", "n3")
		if next := c.BackUp(v1.BackupCreate{RscName: "aa"}); next.BasedOnID != fresh.ID+".meta" {
			t.Errorf("base of the next backup = %q, want %q", next.BasedOnID, fresh.ID)
		}
	})
}

func TestUnreplicatedRestoreNeedsID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		b := c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n2"})
		if !b.Unreplicated || b.OriginNode != "n2" {
			t.Errorf("the backup is listed as %+v", b)
		}
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			SrcRscName:    "data",
			TargetRscName: "one",
			NodeName:      "n3",
		})
		c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n1"})
		restore := v1.BackupRestore{SrcRscName: "data", TargetRscName: "two", NodeName: "n3"}
		c.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", restore, "'"+b.ID+"' of node 'n2'")
		restore.LastBackup = b.ID
		c.Must("POST", clustertest.BackupsPath+"/restore", restore)
		time.Sleep(time.Minute) // simulated time
		c.ExpectData("two", "precious", "n3")
	})
}

func TestBackupIsFullAfterItsBaseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		base := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.Node(base.OriginNode).Machine.Unlink("/pool/aa_00000_" + base.OriginSnap + ".img")
		time.Sleep(5 * time.Minute) // simulated time
		c.WriteData("n3", "later")
		if b := c.BackUp(v1.BackupCreate{RscName: "aa"}); !b.Success || b.BasedOnID != "" {
			t.Fatalf("next backup = %+v, want a successful full backup", b)
		}
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			SrcRscName:    "aa",
			TargetRscName: "new",
			NodeName:      "n3",
		})
		c.AwaitDisks("new", map[string]string{"n3": "UpToDate"})
		c.ExpectData("new", "later", "n3")
	})
}

func TestRestoreRejectsRenameOfUnknownPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.BackUp(v1.BackupCreate{RscName: "aa"})
		pools := map[string]string{"nosuch": "pool"}
		c.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			SrcRscName:    "aa",
			TargetRscName: "new",
			NodeName:      "n3",
			StorPoolMap:   pools,
		}, "cannot be renamed")
		c.ExpectActionableError("POST", clustertest.BackupsPath+"/info", v1.BackupInfoRequest{
			SrcRscName:  "aa",
			StorPoolMap: pools,
		},
			"cannot be renamed")
	})
}

func TestUnreplicatedBackupNeedsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		c.ExpectActionableError("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "data"}, "--node")
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "often", FullCron: "* * * * *"})
		c.ExpectActionableError("PUT", clustertest.BackupsPath+"/schedule/often/enable",
			v1.BackupSchedule{RscName: "data"}, "--node")

		b := c.BackUp(v1.BackupCreate{RscName: "data", NodeName: "n2"})
		c.Must("POST", clustertest.BackupsPath+"/restore",
			v1.BackupRestore{LastBackup: b.ID, TargetRscName: "restored", NodeName: "n3", DstRscGrp: "DfltRscGrp"})
		time.Sleep(time.Minute) // simulated time
		c.ExpectData("restored", "precious", "n3")

		// The disk of another node is not a substitute, neither for an existing snapshot nor when n2 is
		// offline.
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "blank", Nodes: []string{"n1"}})
		c.ExpectActionableError("POST", clustertest.BackupsPath, v1.BackupCreate{
			RscName:  "data",
			NodeName: "n2",
			SnapName: "blank",
		},
			"is not on node")
		c.Node("n2").Stop()
		time.Sleep(time.Minute) // simulated time
		c.ExpectActionableError("POST", clustertest.BackupsPath, v1.BackupCreate{
			RscName:  "data",
			NodeName: "n2",
		}, "not online")

		c.Must("PUT", clustertest.BackupsPath+"/schedule/often/enable", v1.BackupSchedule{GrpName: "plain"})
		time.Sleep(3 * time.Minute) // simulated time
		for _, backup := range cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor {
			if backup.Success && backup.ID != b.ID {
				t.Errorf("the schedule has backed up the disk of %s", backup.OriginNode)
			}
		}
	})
}
