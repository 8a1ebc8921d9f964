package backup_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

func withBackups(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		test(t, c)
	})
}

func addKey(t *testing.T, c *clustertest.Cluster) *age.HybridIdentity {
	key, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	c.Must("PUT", "/v1/remotes/s3/s3r", v1.S3Remote{EncryptionKey: key.String()})
	return key
}

func TestEncryptedRemote(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		plain := c.BackUp(v1.BackupCreate{RscName: "aa"})
		addKey(t, c)
		old := c.BackUp(v1.BackupCreate{RscName: "aa"})
		key := addKey(t, c)
		current := c.BackUp(v1.BackupCreate{RscName: "aa"})
		if old.BasedOnID+current.BasedOnID != "" || current.KeyID != key.Recipient().String()[:48] {
			t.Errorf("a new key must start a new chain: %+v, %+v", old, current)
		}
		const path = clustertest.BackupsPath + "/restore"
		c.Must("POST", path, v1.BackupRestore{LastBackup: old.ID, TargetRscName: "copy", NodeName: "n1"})
		time.Sleep(time.Minute) // simulated time
		c.ExpectData("copy", "before", "n1")

		forget := v1.S3Remote{EncryptionKey: key.String(), ForgetOldKeys: true}
		c.ExpectRejected("PUT", "/v1/remotes/s3/s3r", forget, "still needs key")
		hidden := c.Bucket.Object(old.ID + ".meta")
		c.Bucket.Set(old.ID+".meta", nil)
		c.Must("PUT", "/v1/remotes/s3/s3r", forget)
		c.Bucket.Set(old.ID+".meta", hidden)
		sealed := c.Bucket.Object(current.ID + ".meta")
		c.Bucket.Set("aa_back_20300101_000000.meta", sealed)
		c.Bucket.Set(current.ID+".meta", sealed[:len(sealed)-1])
		for id, want := range map[string]string{
			plain.ID: "may be forged", old.ID: "does not have its key", current.ID: "truncated", "": "renamed",
		} {
			c.ExpectRejected("POST", path,
				v1.BackupRestore{LastBackup: id, SrcRscName: "aa", TargetRscName: "other", NodeName: "n1"}, want)
		}
	})
}

// TestDigestFindsMissedData gives an incremental backup the valid but empty object of another, as if its upload had
// skipped the changes.
func TestDigestFindsMissedData(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		c.BackUp(v1.BackupCreate{RscName: "aa"})
		empty := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.WriteData("n1", "latest")
		last := c.BackUp(v1.BackupCreate{RscName: "aa"})
		from, _ := backupmanifest.Parse(c.Bucket.Object(empty.ID + ".meta"))
		to, _ := backupmanifest.Parse(c.Bucket.Object(last.ID + ".meta"))
		to.Volumes, to.Holdfast.Parts = from.Volumes, from.Holdfast.Parts
		forged, _ := json.MarshalIndent(to, "", " ")
		c.Bucket.Set(last.ID+".meta", forged)
		for _, restore := range []bool{true, false} { // a mere verification must not clear the damage
			c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{RscName: "aa", Restore: restore})
			time.Sleep(time.Minute) // simulated time
			if got := backupsOf(c, "aa")[2]; !strings.Contains(got.FailMessages, "differs from the snapshot") {
				t.Errorf("got %+v", got)
			}
		}
	})
}

func TestRestoreAll(t *testing.T) {
	withBackups(t, func(t *testing.T, lost *clustertest.Cluster) {
		lost.Must("POST", "/v1/resource-groups", v1.ResourceGroup{Name: "gold",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: new(v1.FlexInt(3)), StoragePool: "pool"}})
		lost.Must("PUT", "/v1/resource-definitions/aa", v1.ResourceDefinitionModify{ResourceGroup: "gold"})
		lost.Must("POST", "/v1/resource-groups/gold/adjust", struct{}{})
		time.Sleep(time.Minute) // simulated time
		lost.BackUp(v1.BackupCreate{RscName: "aa"})
		key := lost.BackUp(v1.BackupCreate{RscName: "bb"}).Vlms[0].S3.Key
		intact := lost.Bucket.Object(key)

		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Bucket = lost.Bucket
		c.CreateS3Remote()
		const path = clustertest.BackupsPath + "/restore-all"
		c.ExpectRejected("POST", path, v1.BackupRestoreAll{Resources: []string{"a*", "typo"}}, "typo")
		c.Bucket.Set(key, nil)
		for _, want := range []v1.OperationState{v1.OperationFailed, v1.OperationSucceeded} {
			reply := client.Reply{RCs: c.Must("POST", path, v1.BackupRestoreAll{})}
			c.ExpectRejected("POST", path, v1.BackupRestoreAll{}, "still running")
			c.StopController()
			c.StartController()
			c.Must("PATCH", "/v1/encryption/passphrase", "hush")
			time.Sleep(5 * time.Minute) // simulated time
			if op := cluster.Get[v1.Operation](c, "/v1/operations/"+reply.Ref(v1.RefOperation)); op.State != want {
				t.Errorf("got %+v, want state %s", op, want)
			}
			c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
			c.ExpectData("aa", "before", "n1", "n2", "n3")
			c.Bucket.Set(key, intact)
		}
		if d, _ := c.World().Definitions.Get("aa"); d.Group != "gold" || replica.DesiredCount(c.World(), d) != 3 {
			t.Errorf("the group is %s", d.Group)
		}
	})
}

func TestRPO(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", "/v1/resource-definitions/aa",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{prop.KeyBackupRPO: "10"}})
		for range 2 {
			for _, want := range []bool{false, true} {
				time.Sleep(6 * time.Minute) // simulated time
				if _, got := c.AlertAbout("RPO"); got != want {
					t.Errorf("the alert is %t, want %t", got, want)
				}
			}
			c.BackUp(v1.BackupCreate{RscName: "aa"})
		}
	})
}

func TestRPODoesNotCountABackupThatWasDeletedFromTheBucket(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", "/v1/resource-definitions/aa",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{prop.KeyBackupRPO: "240"}})
		time.Sleep(3 * time.Hour) // simulated time
		key := c.BackUp(v1.BackupCreate{RscName: "aa"}).ID + ".meta"
		manifest := c.Bucket.Object(key)
		if err := c.Bucket.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			time.Sleep(65 * time.Minute) // simulated time
			if _, got := c.AlertAbout("RPO"); got != want {
				t.Errorf("the alert is %t, want %t", got, want)
			}
			c.Bucket.Set(key, manifest)
		}
	})
}

func TestRetentionByAge(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "often", FullCron: "10,30 * * * *",
			IncCron: "50 * * * *", RetentionByAge: v1.RetentionByAge{KeepHourly: new(int32(1))}})
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/often/enable", v1.BackupSchedule{RscName: "aa"})
		time.Sleep(155 * time.Minute) // simulated time
		_, body := c.Call("POST", clustertest.BackupsPath+"/retention", v1.RetentionRequest{ScheduleName: "often"})
		var decisions []v1.RetentionDecision
		err := json.Unmarshal(body, &decisions)
		got := ""
		for _, d := range decisions {
			got += fmt.Sprintf("%s%.6s ", time.UnixMilli(d.Timestamp).UTC().Format("15:04"), d.KeptFor)
		}
		if want := "01:30[base o] 01:50[hourly] 02:30[recent hourly] "; got != want {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	})
}
