package cluster

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// corrupt flips a bit in the data of a backup, and returns a function that repairs it.
func corrupt(c *Cluster, b v1.Backup) (repair func()) {
	key := b.Vlms[0].S3.Key
	good := bytes.Clone(c.Bucket.Object(key))
	bad := bytes.Clone(good)
	bad[len(bad)/2] ^= 1
	c.Bucket.Set(key, bad)
	return func() { c.Bucket.Set(key, good) }
}

func TestEvidenceOfDamageMarksTheChain(t *testing.T) {
	for name, find := range map[string]func(c *Cluster, full v1.Backup){
		"restore": func(c *Cluster, full v1.Backup) {
			corrupt(c, full)
			c.Must("POST", backups+"/restore", v1.BackupRestore{SrcRscName: "aa", TargetRscName: "bad", NodeName: "n3"})
		},
		"verify": func(c *Cluster, full v1.Backup) {
			corrupt(c, full)
			c.Must("POST", backups+"/verify", v1.BackupVerify{RscName: "aa"})
		},
		"restore test": func(c *Cluster, full v1.Backup) {
			corrupt(c, full)
			c.Must("POST", backups+"/verify", v1.BackupVerify{RscName: "aa", Restore: true})
		},
		"missing object": func(c *Cluster, full v1.Backup) {
			_ = c.Bucket.Delete(t.Context(), full.Vlms[0].S3.Key)
			Get[v1.BackupList](c, backups)
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { damagedChain(t, find) }) })
	}
}

func damagedChain(t *testing.T, find func(*Cluster, v1.Backup)) {
	c := withRemote(t)
	defer c.Close()
	full, inc := backUp(t, c, v1.BackupCreate{RscName: "aa"}), backUp(t, c, v1.BackupCreate{RscName: "aa"})
	find(c, full)
	time.Sleep(time.Minute) // simulated time
	c.StopController()
	c.StartController()
	c.Must("PATCH", "/v1/encryption/passphrase", "hush")
	time.Sleep(time.Minute)
	if backupNeeds(c) == "" {
		t.Error("there is no alert")
	}
	for _, id := range []string{full.ID, inc.ID} {
		if b := Get[v1.BackupList](c, backups).Linstor[id]; b.Success || b.Restorable || b.FailMessages == "" {
			t.Errorf("listed as %+v", b)
		}
	}
	put(t, c, "n3", "later")
	next := backUp(t, c, v1.BackupCreate{RscName: "aa"})
	if !next.Success || next.BasedOnID != "" {
		t.Fatalf("the next backup is %+v", next)
	}
	c.Must("DELETE", backups+"?cascading=true&id="+full.ID, nil)
	if why := backupNeeds(c); why != "" {
		t.Errorf("alerts after following the advice: %s", why)
	}
	c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: next.ID, TargetRscName: "back", NodeName: "n3"})
	awaitDisks(t, c, "back", map[string]string{"n3": up})
	reading(t, c, "back", "later", "n3")
}

// TestDamageStaysUntilItIsRefuted checks that only a check of the damaged backup itself removes the mark.
func TestDamageStaysUntilItIsRefuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		full, inc := backUp(t, c, v1.BackupCreate{RscName: "aa"}), backUp(t, c, v1.BackupCreate{RscName: "aa"})
		verify := func(b v1.Backup, wantGood bool) {
			t.Helper()
			c.Must("POST", backups+"/verify", v1.BackupVerify{LastBackup: b.ID})
			time.Sleep(time.Minute) // simulated time
			list, why := Get[v1.BackupList](c, backups).Linstor, backupNeeds(c)
			if !list[full.ID].Success || list[inc.ID].Success != wantGood || (why == "") != wantGood {
				t.Errorf("after verifying %s: %+v, alerts %q", b.ID, list, why)
			}
		}
		repair := corrupt(c, inc)
		verify(inc, false)
		verify(full, false)
		repair()
		verify(inc, true)
	})
}
