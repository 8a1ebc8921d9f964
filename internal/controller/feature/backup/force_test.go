package backup_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func allowForceRestore(c *clustertest.Cluster, resource string) {
	c.Must("PUT", "/v1/resource-definitions/"+resource,
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{"BackupShipping/AllowForceRestore": "true"}})
}

// TestForcedRestore checks that a forced restore replaces the data of a resource only if the resource allows
// it and is not in use.
func TestForcedRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		b := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.WriteData("n3", "later")
		in := v1.BackupRestore{SrcRscName: "aa", TargetRscName: "aa", NodeName: "n3", ForceRestore: true}
		c.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", in, "AllowForceRestore")
		allowForceRestore(c, "aa")
		c.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", in, "no diskful replica")
		in.NodeName = "n2"
		expectSettled := func(want string) {
			t.Helper()
			time.Sleep(2 * time.Minute)
			c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
			c.ExpectData("aa", want, "n1", "n2")
			if left := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=aa"); len(left) != 1 {
				t.Errorf("snapshots: %+v", left)
			}
		}

		// The resource is opened while the backup is being downloaded.
		blockDownload(c, b)
		c.Must("POST", clustertest.BackupsPath+"/restore", in)
		if err := c.Node("n3").Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		c.Bucket.Fail(nil)
		expectSettled("later")
		failures := cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[b.ID].FailedRestores
		if len(failures) != 1 || !strings.Contains(failures[0], "in use") {
			t.Errorf("failed restores = %q", failures)
		}
		c.ExpectActionableError("POST", clustertest.BackupsPath+"/restore", in, "in use")
		if err := c.Node("n3").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		c.Must("POST", clustertest.BackupsPath+"/restore", in)
		expectSettled("before")
		failures = cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[b.ID].FailedRestores
		if len(failures) != 0 {
			t.Errorf("failed restores after a successful restore = %q, want none", failures)
		}
	})
}

func TestForcedRestoreFailsIfAReplicaIsOpenedLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		b := c.BackUp(v1.BackupCreate{RscName: "aa"})
		allowForceRestore(c, "aa")
		for _, node := range []string{"n1", "n2", "n3"} {
			c.Node(node).Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
				if !p.After && p.Op == simhost.OpRun && slices.Contains(p.Cmd.Argv, "down") {
					return simhost.Fault{Kind: simhost.Fail, Exit: 1}
				}
				return simhost.Fault{}
			}))
		}
		c.Call("POST", clustertest.BackupsPath+"/restore",
			v1.BackupRestore{SrcRscName: "aa", TargetRscName: "aa", NodeName: "n2", ForceRestore: true})
		time.Sleep(time.Minute) // simulated time
		c.HoldOpen("n1")
		failures := cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[b.ID].FailedRestores
		if len(failures) != 1 || !strings.Contains(failures[0], "has been opened") {
			t.Errorf("failed restores = %q", failures)
		}
	})
}

// TestForcedShipment checks that a forced shipment updates an existing resource in another cluster, on the
// node that holds its replica.
func TestForcedShipment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		ship := func(node string) {
			t.Helper()
			rcs := src.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{
				SrcRscName:   "aa",
				DstRscName:   "copy",
				DstNodeName:  node,
				ForceRestore: true,
			})
			if b := awaitShipment(t, src, rcs[0].ObjRefs["Snapshot"]); !b.Success {
				t.Fatalf("shipping: %+v", b)
			}
		}
		ship("n2")
		allowForceRestore(dst, "copy")
		src.WriteData("n3", "later")
		dst.WriteData("n2", "only on the target")
		ship("")
		dst.ExpectData("copy", "later", "n2")
		time.Sleep(time.Hour) // simulated time
		kept := cluster.Get[[]v1.Snapshot](dst, "/v1/resource-definitions/copy/snapshots")
		// The first is the base of the next shipment.
		if len(kept) != 2 || dst.SnapshotData("n2", "copy", kept[1].Name) != "only on the target" {
			t.Errorf("no snapshot has the replaced data: %+v", kept)
		}
	})
}
