package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

func allowForce(c *Cluster, resource string) {
	c.Must("PUT", "/v1/resource-definitions/"+resource, v1.ResourceDefinitionModify{OverrideProps: map[string]string{"BackupShipping/AllowForceRestore": "true"}})
}

// TestRollbackToSnapshotWithoutReplica: a snapshot on a node without a disk would leave all replicas empty.
func TestRollbackToSnapshotWithoutReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		b := backUp(t, c, v1.BackupCreate{RscName: "bb"})
		c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: b.ID, TargetRscName: "aa", NodeName: "n3", DownloadOnly: true})
		time.Sleep(20 * time.Second)
		backupRefused(t, c, "POST", "/v1/resource-definitions/aa/snapshot-rollback/"+b.OriginSnap, nil, "no replica with a disk")
		time.Sleep(time.Minute)
		reading(t, c, "aa", "before", "n1", "n2")
	})
}

// TestForcedRestore: a backup replaces the data of a resource that allows it and is not in use.
func TestForcedRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		b := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		put(t, c, "n3", "later")
		in := v1.BackupRestore{SrcRscName: "aa", TargetRscName: "aa", NodeName: "n3", ForceRestore: true}
		backupRefused(t, c, "POST", backups+"/restore", in, "AllowForceRestore")
		allowForce(c, "aa")
		backupRefused(t, c, "POST", backups+"/restore", in, "no replica with a disk")
		in.NodeName = "n2"
		settled := func(want string) {
			t.Helper()
			time.Sleep(2 * time.Minute)
			awaitDisks(t, c, "aa", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
			reading(t, c, "aa", want, "n1", "n2")
			if left := Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=aa"); len(left) != 1 {
				t.Errorf("snapshots: %+v", left)
			}
		}

		// It comes into use while the backup is fetched.
		withhold(c, b)
		c.Must("POST", backups+"/restore", in)
		if err := c.Node("n3").Machine.Hold(drbdDevice); err != nil {
			t.Fatal(err)
		}
		c.Bucket.Fail(nil)
		settled("later")
		if why := Get[v1.BackupList](c, backups).Linstor[b.ID].FailedRestores; len(why) != 1 || !strings.Contains(why[0], "in use") {
			t.Errorf("of the restore it says %q", why)
		}
		backupRefused(t, c, "POST", backups+"/restore", in, "in use")
		if err := c.Node("n3").Machine.Release(drbdDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		c.Must("POST", backups+"/restore", in)
		settled("before")
		if why := Get[v1.BackupList](c, backups).Linstor[b.ID].FailedRestores; len(why) != 0 {
			t.Errorf("after a good restore it says %q", why)
		}
	})
}

// TestForcedShipment: another cluster's resource gets the newer data, on the node that has it.
func TestForcedShipment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := twoClusters(t)
		defer near.Close()
		defer far.Close()
		ship := func(node string) {
			t.Helper()
			rcs := near.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: "copy", DstNodeName: node, ForceRestore: true})
			if b := sent(t, near, rcs[0].ObjRefs["Snapshot"]); !b.Success {
				t.Fatalf("shipping: %+v", b)
			}
		}
		ship("n2")
		allowForce(far, "copy")
		put(t, near, "n3", "later")
		ship("")
		reading(t, far, "copy", "later", "n2")
	})
}
