package backup_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const restorePath = clustertest.BackupsPath + "/restore"

func deleteWithSnapshots(c *clustertest.Cluster, resource string) {
	for _, s := range cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources="+resource) {
		c.Must("DELETE", "/v1/resource-definitions/"+resource+"/snapshots/"+s.Name, nil)
	}
	c.Must("DELETE", "/v1/resource-definitions/"+resource, nil)
}

func writeRows(t *testing.T, c *clustertest.Cluster, resource, value string) {
	t.Helper()
	if err := c.Node("n1").Machine.WriteContent(c.DevicePath(resource, "n1"), simhost.KeyUserData, value); err != nil {
		t.Fatal(err)
	}
}

func expectRestoredRows(c *clustertest.Cluster, in v1.BackupRestore, want string) {
	in.NodeName = "n1"
	c.Must("POST", restorePath, in)
	time.Sleep(time.Minute) // simulated time
	c.ExpectData(in.TargetRscName, want, "n1")
}

func TestReusedNameKeepsBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithSchedule(t, v1.Schedule{KeepRemote: new(int32(1))})
		defer c.Close()
		writeRows(t, c, "aa", "bank")
		time.Sleep(11 * time.Minute)
		original := backupsOf(c, "aa")[0]
		deleteWithSnapshots(c, "aa")
		c.Spawn("two", "aa")
		time.Sleep(20 * time.Minute)
		all := backupsOf(c, "aa")
		if len(all) != 2 {
			t.Fatalf("backups = %+v, want one of each resource", all)
		}
		c.ExpectRejected("POST", restorePath, v1.BackupRestore{SrcRscName: "aa", TargetRscName: "cc", NodeName: "n1"},
			"ambiguous", original.ID, all[1].ID, "group 'two'")
		c.ExpectRejected("DELETE", clustertest.BackupsPath+"?resource_name=aa", nil, "ambiguous")
		c.ExpectRejected("POST", clustertest.BackupsPath+"/verify",
			v1.BackupVerify{LastBackup: original.ID, Restore: true}, "another resource")
		expectRestoredRows(c, v1.BackupRestore{LastBackup: original.ID, TargetRscName: "cc"}, "bank")

		deleteWithSnapshots(c, "aa")
		everything := v1.BackupRestoreAll{Resources: []string{"aa"}}
		c.ExpectRejected("POST", restorePath+"-all", everything, "ambiguous")
		everything.ResourceGroups = []string{original.OriginGroup}
		c.Must("POST", restorePath+"-all", everything)
		time.Sleep(time.Minute)
		c.ExpectData("aa", "bank", "n1")
	})
}

func TestReusedNameKeepsShippedSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		src.Must("POST", "/v1/schedules",
			v1.Schedule{ScheduleName: "often", FullCron: "*/5 * * * *", KeepRemote: new(int32(1))})
		src.Must("PUT", "/v1/remotes/far/backups/schedule/often/enable", v1.BackupSchedule{})
		time.Sleep(6 * time.Minute)
		deleteWithSnapshots(src, "aa")
		src.Spawn("two", "aa")
		time.Sleep(10 * time.Minute)
		got := cluster.Get[[]v1.Snapshot](dst, "/v1/view/snapshots?resources=aa")
		if len(got) != 2 || dst.SnapshotData(got[0].Nodes[0], "aa", got[0].Name) != "before" {
			t.Errorf("snapshots = %+v, want one of each resource", got)
		}
	})
}

func TestRestoredResourceIsNotAmbiguous(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		for _, value := range []string{"first", "second", "third"} {
			writeRows(t, c, "aa", value)
			c.BackUp(v1.BackupCreate{RscName: "aa"})
			deleteWithSnapshots(c, "aa")
			expectRestoredRows(c, v1.BackupRestore{SrcRscName: "aa", TargetRscName: "aa"}, value)
		}
	})
}

func TestRetentionContinuesAfterRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithSchedule(t, v1.Schedule{KeepRemote: new(int32(1))})
		defer c.Close()
		time.Sleep(11 * time.Minute)
		old, before := backupsOf(c, "aa")[0], c.World()
		c.LoseDatabase()
		for n := range before.Nodes.All {
			c.Node(n.Name).Leave()
			c.CreateNode(n.Name)
		}
		c.Must("POST", "/v1/controller/recovery", nil)
		c.CreateS3Remote()
		c.Must("POST", "/v1/schedules",
			v1.Schedule{ScheduleName: "often", FullCron: "*/10 * * * *", KeepRemote: new(int32(1))})
		time.Sleep(11 * time.Minute)
		if got := backupsOf(c, "aa"); len(got) != 1 || got[0].ID == old.ID {
			t.Errorf("backups = %+v, want only a new backup", got)
		}
	})
}

func TestUnreadableManifestAffectsOnlyItsBackup(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for _, failure := range []error{shipping.ErrPermanent, shippingtest.ErrConnectionLost} {
		synctest.Test(t, func(t *testing.T) {
			c := clusterWithSchedule(t, v1.Schedule{KeepRemote: new(int32(1))})
			defer c.Close()
			writeRows(t, c, "aa", "archived")
			writeRows(t, c, "bb", "current")
			time.Sleep(16 * time.Minute)
			incremental := backupsOf(c, "aa")[1].ID
			c.Bucket.Fail(func(op, key string) error {
				if op == "Open" && key == incremental+".meta" {
					return failure
				}
				return nil
			})
			c.StopController()
			c.StartController()
			c.Must("PATCH", "/v1/encryption/passphrase", "hush")
			time.Sleep(time.Minute)
			c.ExpectRejected("POST", restorePath,
				v1.BackupRestore{SrcRscName: "aa", TargetRscName: "cc", NodeName: "n1"}, "Cannot read", incremental)
			expectRestoredRows(c, v1.BackupRestore{SrcRscName: "bb", TargetRscName: "cc"}, "current")
			time.Sleep(13 * time.Minute) // retention must keep the base
			c.Bucket.Fail(nil)
			expectRestoredRows(c, v1.BackupRestore{LastBackup: incremental, TargetRscName: "dd"}, "archived")
		})
	}
}

func TestDatabaseRestoreRepeatsNoForcedRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"BackupShipping/AllowForceRestore": "true"}})
		c.Must("POST", restorePath,
			v1.BackupRestore{SrcRscName: "aa", TargetRscName: "aa", NodeName: "n1", ForceRestore: true})
		restoreDatabase := c.BackUpDatabase()
		time.Sleep(5 * time.Minute)
		writeRows(t, c, "aa", "newer")
		restoreDatabase()
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		c.Must("PUT", clustertest.ComparisonPath, nil)
		time.Sleep(5 * time.Minute)
		c.ExpectData("aa", "newer", "n1", "n2")
		c.ExpectAlerts()
	})
}
