package backup_test

import (
	"encoding/json"
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const seedKey = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"

func releaseBackup(c *clustertest.Cluster, b v1.Backup) {
	c.Must("DELETE", clustertest.BackupsPath+"?when_unused=true&id="+url.QueryEscape(b.ID), nil)
}

func expectInBucket(t *testing.T, c *clustertest.Cluster, want bool, backups ...v1.Backup) {
	t.Helper()
	for _, b := range backups {
		if got := c.Bucket.Object(b.Vlms[0].S3.Key) != nil; got != want {
			t.Errorf("the bucket has %s: %t, want %t", b.ID, got, want)
		}
	}
}

func TestReleaseSurvivesTheCluster(t *testing.T) {
	withBackups(t, func(t *testing.T, lost *clustertest.Cluster) {
		lost.Must("PUT", "/v1/remotes/s3/s3r", v1.S3Remote{EncryptionKey: seedKey})
		full, middle := lost.BackUp(v1.BackupCreate{RscName: "aa"}), lost.BackUp(v1.BackupCreate{RscName: "aa"})
		lost.WriteData("n1", "latest")
		last := lost.BackUp(v1.BackupCreate{RscName: "aa"})
		releaseBackup(lost, middle)
		releaseBackup(lost, full)
		lost.Bucket.Set(last.ID+".released", []byte("forged"))
		time.Sleep(2 * time.Hour) // simulated time
		expectInBucket(t, lost, true, full, middle, last)
		if _, exists := lost.World().Snapshots.Get("aa", full.OriginSnap); exists {
			t.Error("the local snapshot of a released backup remains")
		}
		lost.StopController()
		defer lost.StartController()

		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Bucket = lost.Bucket
		c.CreateS3Remote()
		c.Must("PUT", "/v1/remotes/s3/s3r", v1.S3Remote{EncryptionKey: seedKey})
		c.Must("POST", clustertest.BackupsPath+"/restore",
			v1.BackupRestore{LastBackup: last.ID, TargetRscName: "copy", NodeName: "n1"})
		releaseBackup(c, last)      // while the restore reads the chain
		time.Sleep(5 * time.Minute) // simulated time
		c.ExpectData("copy", "latest", "n1")
		if keys := c.Bucket.Keys(); len(keys) > 0 {
			t.Errorf("the bucket still has %v", keys)
		}
	})
}

func TestReleaseWaitsForLocksAndUploads(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		locked, base := c.BackUp(v1.BackupCreate{RscName: "aa"}), c.BackUp(v1.BackupCreate{RscName: "bb"})
		m, _ := backupmanifest.Parse(c.Bucket.Object(locked.ID + ".meta"))
		m.Holdfast.LockedUntil = time.Now().Add(3 * time.Hour)
		text, _ := json.Marshal(m)
		c.Bucket.Set(locked.ID+".meta", text)
		foreignClaim := "bb_" + backupmanifest.SnapshotName(time.Now()) + "far.claim-1"
		c.Bucket.Set(foreignClaim, []byte("x"))
		releaseBackup(c, locked)
		releaseBackup(c, base)
		time.Sleep(2 * time.Hour) // simulated time
		expectInBucket(t, c, true, locked, base)
		if got := backupsOf(c, "aa")[0]; !got.Released || got.KeptFor[0] != "locked" {
			t.Errorf("got %+v", got)
		}
		if next := c.BackUp(v1.BackupCreate{RscName: "aa"}); next.BasedOnID != "" {
			t.Errorf("a released backup is the base of %+v", next)
		}
		if err := c.Bucket.Delete(t.Context(), foreignClaim); err != nil {
			t.Fatal(err)
		}
		c.StopController()
		c.StartController()
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		time.Sleep(3 * time.Hour) // simulated time
		expectInBucket(t, c, false, locked, base)
	})
}

func TestNoUnencryptedBackupBesideEncrypted(t *testing.T) {
	withBackups(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", "/v1/remotes/s3/s3r", v1.S3Remote{EncryptionKey: seedKey})
		c.BackUp(v1.BackupCreate{RscName: "bb"})
		c.Must("DELETE", "/v1/remotes?remote_name=s3r", nil)
		c.Must("POST", "/v1/remotes/s3", v1.S3Remote{RemoteName: "s3r", Endpoint: "http://s3", Bucket: "b",
			Region: "r", AccessKey: "a", SecretKey: "s"})
		before := len(c.Bucket.Keys())
		for _, failing := range []string{"Open", "List", ""} {
			c.Bucket.Fail(func(op, _ string) error {
				if op == failing {
					return errors.New("outage")
				}
				return nil
			})
			c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})
			time.Sleep(30 * time.Minute) // simulated time
			if keys := c.Bucket.Keys(); len(keys) != before {
				t.Fatalf("with failing %q, the bucket has %v", failing, keys)
			}
		}
		if got := backupsOf(c, "aa")[0]; !strings.Contains(got.FailMessages, "the new backup would not be") {
			t.Errorf("got %+v", got)
		}
		c.Must("PUT", "/v1/remotes/s3/s3r", v1.S3Remote{AllowUnencrypted: new(true)})
		if got := c.BackUp(v1.BackupCreate{RscName: "aa"}); !got.Success {
			t.Errorf("got %+v", got)
		}
	})
}
