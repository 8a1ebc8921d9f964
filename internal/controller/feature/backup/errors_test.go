package backup_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// backupAlertCauses returns the concatenated causes of all backup alerts.
func backupAlertCauses(c *clustertest.Cluster) (causes string) {
	for _, n := range cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts {
		if n.Kind == v1.AlertBackup {
			causes += n.Cause
		}
	}
	return causes
}

// stallUploads makes every part upload fail until the bucket's fault hook is cleared.
func stallUploads(c *clustertest.Cluster) {
	c.Bucket.Fail(func(op, _ string) error {
		if op == "PutPart" {
			return shippingtest.ErrConnectionLost
		}
		return nil
	})
}

// TestBackupChainStaysOnItsNode checks that an incremental never uses a backup from another node as its base,
// because two replicas differ at the block level.
func TestBackupChainStaysOnItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.BackUp(v1.BackupCreate{RscName: "aa", NodeName: "n2"})
		if b := c.BackUp(v1.BackupCreate{RscName: "aa"}); b.OriginNode != "n2" || b.BasedOnID == "" || b.AgeMS == 0 {
			t.Errorf("backup without a requested node = %+v", b)
		}
		if b := c.BackUp(v1.BackupCreate{RscName: "aa", NodeName: "n1"}); b.OriginNode != "n1" || b.BasedOnID != "" {
			t.Errorf("backup from a different node = %+v", b)
		}
	})
}

// TestBackupRemoteConcurrencyLimit checks that a remote's limit on concurrent backups is enforced and that
// the queue reports it as the reason for waiting.
func TestBackupRemoteConcurrencyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.ExpectActionableError("PUT", "/v1/remotes/s3/s3r",
			v1.S3Remote{RemoteLimits: v1.RemoteLimits{MaxRateKiB: new(int32(-1))}}, "max_rate_kib")
		c.Must("PUT", "/v1/remotes/s3/s3r", v1.S3Remote{RemoteLimits: v1.RemoteLimits{MaxConcurrent: new(int32(1))}})
		stallUploads(c)
		c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})
		time.Sleep(5 * time.Second)
		c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "bb", SnapName: "second"})
		time.Sleep(5 * time.Second)
		if q := cluster.Get[v1.BackupQueues](c, "/v1/view/backup/queue?snap_to_node=true").SnapQueues; len(q) != 1 ||
			!strings.Contains(q[0].Reason, "remote 's3r'") {
			t.Errorf("queue: %+v", q)
		}
		c.Bucket.Fail(nil)
		if b := c.AwaitBackup("second"); !b.Success {
			t.Errorf("queued backup = %+v", b)
		}
	})
}

// TestBackupNameUsedByOtherCluster checks that a backup fails if another cluster uses the same name, and that
// it does not touch that cluster's objects.
func TestBackupNameUsedByOtherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		for _, suffix := range []string{".claim-foreign", ".meta"} {
			c.Bucket.Fail(func(string, string) error { return shippingtest.ErrConnectionLost })
			snap := c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
			c.Bucket.Set("aa_"+snap+suffix, []byte("foreign"))
			c.Bucket.Set("aa_00000_"+snap, []byte("foreign"))
			before := c.Bucket.Keys()
			c.Bucket.Fail(nil)
			time.Sleep(time.Minute)
			if b := c.AwaitBackup(snap); !strings.Contains(b.FailMessages, "S3KeySuffix") {
				t.Errorf("backup with a conflicting %s object = %+v", suffix, b)
			}
			if !slices.Equal(c.Bucket.Keys(), before) || string(c.Bucket.Object("aa_00000_"+snap)) != "foreign" {
				t.Errorf("bucket keys were %v, are now %v", before, c.Bucket.Keys())
			}
		}
	})
}

// TestBackupCannotBeRestored checks that an impossible restore reports the reason and leaves nothing behind,
// and that a restore test detects a broken chain.
func TestBackupCannotBeRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		full := c.BackUp(v1.BackupCreate{RscName: "aa"})
		inc := c.BackUp(v1.BackupCreate{RscName: "aa"})
		missingBase := "its base backup '" + full.ID + "' is missing"
		expectRestoreRejected := func(to, pool, want string) {
			t.Helper()
			c.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
				SrcRscName:    "aa",
				TargetRscName: to,
				NodeName:      "n3",
				StorPoolMap:   map[string]string{"pool": pool},
			}, want)
		}
		expectRestoreRejected("bb", "pool", "already exists")
		expectRestoreRejected("back", "nope", "does not exist on that node")
		expectRestoreRejected("back", "DfltDisklessStorPool", "its kind is DISKLESS")
		huge := fmt.Sprintf(`"snapshotAllocatedSize":%d,"snapshotUsableSize"`, int64(1)<<50)
		meta := strings.NewReplacer(`"snapshotAllocatedSize"`, `"former"`, `"snapshotUsableSize"`, huge).
			Replace(string(c.Bucket.Object(inc.S3.MetaName)))
		c.Bucket.Set(inc.S3.MetaName, []byte(meta))
		expectRestoreRejected("back", "pool", "too small")
		if err := c.Bucket.Delete(t.Context(), full.S3.MetaName); err != nil {
			t.Fatal(err)
		}
		expectRestoreRejected("back", "pool", missingBase)
		if _, exists := c.World().Definitions.Get("back"); exists {
			t.Error("a rejected restore left its resource definition behind")
		}
		c.Must("POST", "/v1/schedules", v1.Schedule{
			ScheduleName:    "trial",
			FullCron:        "0 0 1 1 *",
			RestoreTestCron: "* * * * *",
		})
		c.Must("PUT", clustertest.BackupsPath+"/schedule/trial/enable", v1.BackupSchedule{RscName: "aa"})
		time.Sleep(2 * time.Minute)
		if causes := backupAlertCauses(c); !strings.Contains(causes, missingBase) {
			t.Errorf("alert after the restore test of a broken chain = %q", causes)
		}
	})
}

// TestBackupOfDeletedSource checks that a backup succeeds although all replicas are deleted while it runs,
// because the snapshot outlives them.
func TestBackupOfDeletedSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		stallUploads(c)
		snap := c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(5 * time.Second)
		c.ExpectActionableError("DELETE", "/v1/resource-definitions/aa", nil, "has snapshots")
		for _, n := range []string{"n3", "n2", "n1"} {
			c.Must("DELETE", "/v1/resource-definitions/aa/resources/"+n, nil)
		}
		c.Bucket.Fail(nil)
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "back"}})
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			LastBackup:    c.AwaitBackup(snap).ID,
			TargetRscName: "back",
			NodeName:      "n3",
		})
		c.AwaitDisks("back", map[string]string{"n3": "UpToDate"})
		c.ExpectData("back", "before", "n3")
	})
}

// TestBackupOnNewCluster checks that a new cluster needs only the bucket and the old master passphrase to
// restore a backup.
func TestBackupOnNewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		fresh := clustertest.New(t)
		fresh.Network, fresh.Bucket = simhost.NewNetwork(), c.Bucket
		defer fresh.Close()
		fresh.StartWithDRBD(1)
		fresh.CreateS3Remote()
		c.Must("POST", "/v1/remotes/s3", v1.S3Remote{
			RemoteName: "s3r",
			Endpoint:   "http://s3",
			Bucket:     "b",
			Region:     "r",
			AccessKey:  "a",
			SecretKey:  "s",
		})
		if err := c.Node("n1").Machine.WriteContent(c.DevicePath("web", "n1"), simhost.KeyUserData,
			"secret"); err != nil {
			t.Fatal(err)
		}
		c.BackUp(v1.BackupCreate{RscName: "web", NodeName: "n1"})
		in := v1.BackupRestore{SrcRscName: "web", TargetRscName: "web", NodeName: "n1", Passphrase: "wrong"}
		fresh.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", in, "passphrase")
		in.Passphrase = "hush"
		fresh.Must("POST", clustertest.BackupsPath+"/restore", in)
		fresh.AwaitDisks("web", map[string]string{"n1": "UpToDate"})
		fresh.ExpectData("web", "secret", "n1")
	})
}

// blockDownload makes the data of a backup unreadable until the bucket's fault hook is cleared.
func blockDownload(c *clustertest.Cluster, b v1.Backup) {
	c.Bucket.Fail(func(op, key string) error {
		if op == "Open" && key == b.Vlms[0].S3.Key {
			return shippingtest.ErrConnectionLost
		}
		return nil
	})
}

// TestRestoreResumesAfterReboot checks that data that is already on the node's disk is not downloaded again.
func TestRestoreResumesAfterReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		full := c.BackUp(v1.BackupCreate{RscName: "aa"})
		inc := c.BackUp(v1.BackupCreate{RscName: "aa"})
		blockDownload(c, full)
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			SrcRscName:    "aa",
			TargetRscName: "back",
			NodeName:      "n3",
		})
		time.Sleep(10 * time.Second) // progress is saved every few seconds
		blockDownload(c, inc)
		time.Sleep(20 * time.Second)
		c.Reboot("n3")
		blockDownload(c, full)
		time.Sleep(time.Minute)
		c.AwaitDisks("back", map[string]string{"n1": "UpToDate", "n2": "Diskless", "n3": "UpToDate"})
		c.ExpectData("back", "before", "n3")
	})
}

// TestCompleteBackupIsNeverWiped checks that an error after the manifest was written does not delete the backup.
func TestCompleteBackupIsNeverWiped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.Bucket.Fail(func(op, key string) error {
			if op == "Delete" && strings.Contains(key, ".claim-") {
				return fmt.Errorf("no response: %w", shipping.ErrPermanent)
			}
			return nil
		})
		snap := c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(time.Minute) // simulated time
		b := c.AwaitBackup(snap)
		if causes := backupAlertCauses(c); !b.Success || causes != "" {
			t.Fatalf("backup %+v, alerts %q", b, causes)
		}
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			LastBackup:    b.ID,
			TargetRscName: "back",
			NodeName:      "n3",
		})
		c.AwaitDisks("back", map[string]string{"n3": "UpToDate"})
		c.ExpectData("back", "before", "n3")
	})
}
