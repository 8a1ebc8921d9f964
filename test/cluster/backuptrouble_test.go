package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// backupNeeds is why backups need somebody.
func backupNeeds(c *Cluster) (why string) {
	for _, n := range Get[v1.ClusterStatus](c, "/v1/status").Alerts {
		if n.Kind == v1.AlertBackup {
			why += n.Cause
		}
	}
	return why
}

// stallUploads has all parts fail until the bucket's fault is reset.
func stallUploads(c *Cluster) {
	c.Bucket.Fail(func(op, _ string) error {
		if op == "PutPart" {
			return shippingtest.ErrConnectionLost
		}
		return nil
	})
}

func backupRefused(t *testing.T, c *Cluster, method, path string, body any, want string) {
	t.Helper()
	if status, answer := c.Call(method, path, body); status < 400 || !strings.Contains(string(answer), want) || !strings.Contains(string(answer), `"correction"`) {
		t.Errorf("%s %s answered %d %s, want a refusal with %q and a correction", method, path, status, answer, want)
	}
}

// TestBackupChainStaysOnItsNode: the blocks of two replicas differ, so no backup rests on a backup of a different node.
func TestBackupChainStaysOnItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		backUp(t, c, v1.BackupCreate{RscName: "aa", NodeName: "n2"})
		if b := backUp(t, c, v1.BackupCreate{RscName: "aa"}); b.OriginNode != "n2" || b.BasedOnID == "" || b.AgeMS == 0 {
			t.Errorf("without a wanted node: %+v", b)
		}
		if b := backUp(t, c, v1.BackupCreate{RscName: "aa", NodeName: "n1"}); b.OriginNode != "n1" || b.BasedOnID != "" {
			t.Errorf("from a different node: %+v", b)
		}
	})
}

// TestBackupLimitOfRemote: a remote takes as many backups at a time as it says, and the queue tells so.
func TestBackupLimitOfRemote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		backupRefused(t, c, "PUT", "/v1/remotes/s3/s3r", v1.S3Remote{RemoteLimits: v1.RemoteLimits{MaxRateKiB: new(int32(-1))}}, "max_rate_kib")
		c.Must("PUT", "/v1/remotes/s3/s3r", v1.S3Remote{RemoteLimits: v1.RemoteLimits{MaxConcurrent: new(int32(1))}})
		stallUploads(c)
		c.Must("POST", backups, v1.BackupCreate{RscName: "aa"})
		time.Sleep(5 * time.Second)
		c.Must("POST", backups, v1.BackupCreate{RscName: "bb", SnapName: "second"})
		time.Sleep(5 * time.Second)
		if q := Get[v1.BackupQueues](c, "/v1/view/backup/queue?snap_to_node=true").SnapQueues; len(q) != 1 || !strings.Contains(q[0].Reason, "remote 's3r'") {
			t.Errorf("queue: %+v", q)
		}
		c.Bucket.Fail(nil)
		if b := awaitBackup(t, c, "second"); !b.Success {
			t.Errorf("in its turn: %+v", b)
		}
	})
}

// TestBackupNameOfOtherCluster: a backup whose name a second cluster is using fails, and leaves the
// objects of that cluster alone.
func TestBackupNameOfOtherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		for _, rival := range []string{".claim-theirs", ".meta"} {
			c.Bucket.Fail(func(string, string) error { return shippingtest.ErrConnectionLost })
			snap := c.Must("POST", backups, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
			c.Bucket.Set("aa_"+snap+rival, []byte("theirs"))
			c.Bucket.Set("aa_00000_"+snap, []byte("theirs"))
			before := c.Bucket.Keys()
			c.Bucket.Fail(nil)
			time.Sleep(time.Minute)
			if b := awaitBackup(t, c, snap); !strings.Contains(b.FailMessages, "S3KeySuffix") {
				t.Errorf("beside %s: %+v", rival, b)
			}
			if !slices.Equal(c.Bucket.Keys(), before) || string(c.Bucket.Object("aa_00000_"+snap)) != "theirs" {
				t.Errorf("the bucket had %v, and has %v", before, c.Bucket.Keys())
			}
		}
	})
}

// TestBackupCannotBeRestored: restores that cannot work say why and leave nothing; a drill finds a broken chain.
func TestBackupCannotBeRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		full := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		inc := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		refused := func(to, pool, want string) {
			t.Helper()
			backupRefused(t, c, "POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: to, NodeName: "n3", StorPoolMap: map[string]string{"pool": pool}}, want)
		}
		refused("bb", "pool", "already exists")
		refused("back", "nope", "does not exist there")
		refused("back", "DfltDisklessStorPool", "its kind is DISKLESS")
		huge := fmt.Sprintf(`"snapshotAllocatedSize":%d,"snapshotUsableSize"`, int64(1)<<50)
		meta := strings.NewReplacer(`"snapshotAllocatedSize"`, `"former"`, `"snapshotUsableSize"`, huge).Replace(string(c.Bucket.Object(inc.S3.MetaName)))
		c.Bucket.Set(inc.S3.MetaName, []byte(meta))
		refused("back", "pool", "too small")
		if err := c.Bucket.Delete(t.Context(), full.S3.MetaName); err != nil {
			t.Fatal(err)
		}
		refused("back", "pool", "on which it rests")
		if _, left := c.World().Definitions.Get("back"); left {
			t.Error("a refused restore has left its resource definition")
		}
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "trial", FullCron: "0 0 1 1 *", RestoreTestCron: "* * * * *"})
		c.Must("PUT", backups+"/schedule/trial/enable", v1.BackupSchedule{RscName: "aa"})
		time.Sleep(2 * time.Minute)
		if why := backupNeeds(c); !strings.Contains(why, "on which it rests") {
			t.Errorf("the drill of a broken chain says %q", why)
		}
	})
}

// TestBackupOfDeletedSource: the snapshot outlives the replicas, and the backup ends well.
func TestBackupOfDeletedSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		stallUploads(c)
		snap := c.Must("POST", backups, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(5 * time.Second)
		backupRefused(t, c, "DELETE", "/v1/resource-definitions/aa", nil, "napshot")
		for _, n := range []string{"n3", "n2", "n1"} {
			c.Must("DELETE", "/v1/resource-definitions/aa/resources/"+n, nil)
		}
		c.Bucket.Fail(nil)
		c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "back"}})
		c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: awaitBackup(t, c, snap).ID, TargetRscName: "back", NodeName: "n3"})
		awaitDisks(t, c, "back", map[string]string{"n3": up})
		reading(t, c, "back", "before", "n3")
	})
}

// TestBackupOnNewCluster: the bucket and the old master passphrase are all that a new cluster needs.
func TestBackupOnNewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := encryptedPair(t)
		defer c.Close()
		fresh := New(t, testLog(t))
		fresh.Network, fresh.Bucket = simhost.NewNetwork(), c.Bucket
		defer fresh.Close()
		fill(fresh, 1)
		bucket(fresh)
		c.Must("POST", "/v1/remotes/s3", v1.S3Remote{RemoteName: "s3r", Endpoint: "http://s3", Bucket: "b", Region: "r", AccessKey: "a", SecretKey: "s"})
		if err := c.Node("n1").Machine.SetMark(device(c, "web", "n1"), simhost.MarkData, "secret"); err != nil {
			t.Fatal(err)
		}
		backUp(t, c, v1.BackupCreate{RscName: "web", NodeName: "n1"})
		in := v1.BackupRestore{SrcRscName: "web", TargetRscName: "web", NodeName: "n1", Passphrase: "wrong"}
		backupRefused(t, fresh, "POST", backups+"/restore", in, "passphrase")
		in.Passphrase = "hush"
		fresh.Must("POST", backups+"/restore", in)
		awaitDisks(t, fresh, "web", map[string]string{"n1": up})
		reading(t, fresh, "web", "secret", "n1")
	})
}

// withhold has the data of a backup out of reach until the bucket's fault is reset.
func withhold(c *Cluster, b v1.Backup) {
	c.Bucket.Fail(func(op, key string) error {
		if op == "Open" && key == b.Vlms[0].S3.Key {
			return shippingtest.ErrConnectionLost
		}
		return nil
	})
}

// TestRestoreGoesOnAfterReboot: what a node has on its disk is not fetched again.
func TestRestoreGoesOnAfterReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		full := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		inc := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		withhold(c, full)
		c.Must("POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: "back", NodeName: "n3"})
		time.Sleep(10 * time.Second) // progress is written down every few seconds
		withhold(c, inc)
		time.Sleep(20 * time.Second)
		reboot(c, "n3")
		withhold(c, full)
		time.Sleep(time.Minute)
		awaitDisks(t, c, "back", map[string]string{"n3": up})
		reading(t, c, "back", "before", "n3")
	})
}
