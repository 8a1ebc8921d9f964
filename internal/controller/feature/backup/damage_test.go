package backup_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// corrupt flips a bit in the data of a backup and returns a function that repairs it.
func corrupt(c *clustertest.Cluster, b v1.Backup) (repair func()) {
	key := b.Vlms[0].S3.Key
	intact := bytes.Clone(c.Bucket.Object(key))
	bad := bytes.Clone(intact)
	bad[len(bad)/2] ^= 1
	c.Bucket.Set(key, bad)
	return func() { c.Bucket.Set(key, intact) }
}

func TestDetectedDamageMarksChain(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for name, detect := range map[string]func(c *clustertest.Cluster, full v1.Backup){
		"restore": func(c *clustertest.Cluster, full v1.Backup) {
			corrupt(c, full)
			c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
				SrcRscName:    "aa",
				TargetRscName: "bad",
				NodeName:      "n3",
			})
		},
		"verify": func(c *clustertest.Cluster, full v1.Backup) {
			corrupt(c, full)
			c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{RscName: "aa"})
		},
		"restore test": func(c *clustertest.Cluster, full v1.Backup) {
			corrupt(c, full)
			c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{RscName: "aa", Restore: true})
		},
		"missing object": func(c *clustertest.Cluster, full v1.Backup) {
			_ = c.Bucket.Delete(t.Context(), full.Vlms[0].S3.Key)
			cluster.Get[v1.BackupList](c, clustertest.BackupsPath)
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { testDamagedChain(t, detect) }) })
	}
}

func testDamagedChain(t *testing.T, detect func(*clustertest.Cluster, v1.Backup)) {
	c := clustertest.NewBackupFixture(t)
	defer c.Close()
	full, inc := c.BackUp(v1.BackupCreate{RscName: "aa"}), c.BackUp(v1.BackupCreate{RscName: "aa"})
	detect(c, full)
	time.Sleep(time.Minute) // simulated time
	c.StopController()
	c.StartController()
	c.Must("PATCH", "/v1/encryption/passphrase", "hush")
	time.Sleep(time.Minute)
	if backupAlertCauses(c) == "" {
		t.Error("no backup alert was raised")
	}
	for _, id := range []string{full.ID, inc.ID} {
		if b := cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[id]; b.Success || b.Restorable ||
			b.FailMessages == "" {
			t.Errorf("backup of the damaged chain is listed as %+v", b)
		}
	}
	c.WriteData("n3", "later")
	next := c.BackUp(v1.BackupCreate{RscName: "aa"})
	if !next.Success || next.BasedOnID != "" {
		t.Fatalf("next backup = %+v, want a successful full backup", next)
	}
	c.Must("DELETE", clustertest.BackupsPath+"?cascading=true&id="+full.ID, nil)
	if causes := backupAlertCauses(c); causes != "" {
		t.Errorf("alerts after following the advice: %s", causes)
	}
	c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
		LastBackup:    next.ID,
		TargetRscName: "back",
		NodeName:      "n3",
	})
	c.AwaitDisks("back", map[string]string{"n3": "UpToDate"})
	c.ExpectData("back", "later", "n3")
}

// TestDamageClearedOnlyByVerification checks that a backup stays marked as damaged until that same backup is
// verified successfully.
func TestDamageClearedOnlyByVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		full, inc := c.BackUp(v1.BackupCreate{RscName: "aa"}), c.BackUp(v1.BackupCreate{RscName: "aa"})
		verify := func(b v1.Backup, wantIntact bool) {
			t.Helper()
			for _, rc := range c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{LastBackup: b.ID}) {
				if wantIntact && strings.Contains(rc.Message, "damaged") {
					t.Errorf("a verification that passes warns: %s", rc.Message)
				}
			}
			time.Sleep(time.Minute) // simulated time
			list, causes := cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor, backupAlertCauses(c)
			if !list[full.ID].Success || list[inc.ID].Success != wantIntact || (causes == "") != wantIntact {
				t.Errorf("after verifying %s: %+v, alerts %q", b.ID, list, causes)
			}
		}
		repair := corrupt(c, inc)
		verify(inc, false)
		verify(full, false)
		repair()
		verify(inc, true)
	})
}
