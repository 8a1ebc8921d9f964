package snapshot_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const rollbackAA = "/v1/resource-definitions/aa/snapshot-rollback/"

var healthyDisks = map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"}

// remainingSnapshots waits for rollbacks to clean up and returns the names of a resource's snapshots,
// separated by spaces.
func remainingSnapshots(t *testing.T, c *clustertest.Cluster, resource string) string {
	t.Helper()
	time.Sleep(time.Minute) // simulated time
	var out []string
	for _, s := range cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources="+resource) {
		out = append(out, s.Name)
	}
	return strings.Join(out, " ")
}

// TestRollback rolls back to older and newer snapshots and checks that all replicas and their properties are
// preserved.
func TestRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/aa/resources/n1",
			v1.ResourceModify{OverrideProps: map[string]string{"Aux/a": "1"}})
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n3", "after")
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s2"})
		c.WriteData("n3", "lost")
		for _, step := range []struct{ to, want string }{{"s1", "before"}, {"s2", "after"}, {"s1", "before"}} {
			c.Must("POST", rollbackAA+step.to, nil)
			c.AwaitDisks("aa", healthyDisks)
			c.ExpectData("aa", step.want, "n1", "n2", "n3")
			if got := remainingSnapshots(t, c, "aa"); got != "s1 s2" {
				t.Errorf("snapshots after the rollback to %s = %s", step.to, got)
			}
		}
		if d, _ := c.World().Definitions.Get("aa"); d.Rollback != nil || d.Deleting != nil {
			t.Errorf("the definition still has rollback or deletion state: %+v", d)
		}
		if r := cluster.Get[v1.Resource](c, "/v1/resource-definitions/aa/resources/n1"); r.Props["Aux/a"] != "1" {
			t.Errorf("the replica on n1 has lost its properties: %+v", r.Props)
		}
		c.Reboot("n1")
		c.AwaitDisks("aa", healthyDisks)
		c.ExpectData("aa", "before", "n1", "n2", "n3")
	})
}

// TestRollbackAcrossVolumeChanges rolls back to before a volume was added, and then forward again.
func TestRollbackAcrossVolumeChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		const aa = "/v1/resource-definitions/aa"
		secondDevice := func(node string) string {
			return cluster.Get[v1.Volume](c, aa+"/resources/"+node+"/volumes/1").DevicePath
		}
		c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "one"})
		c.Must("POST", aa+"/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 8192}})
		time.Sleep(time.Minute) // simulated time
		if err := c.Node("n1").Machine.WriteContent(secondDevice("n1"), simhost.KeyUserData, "second"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "two", Nodes: []string{"n1"}})

		clustertest.ExpectWarning(t, c.Must("POST", rollbackAA+"one", nil), "deletes volume 1")
		remainingSnapshots(t, c, "aa")
		_, imageExists := c.Node("n2").Machine.File("/pool/aa_00001.img")
		if got := cluster.Get[[]v1.VolumeDefinition](c, aa+"/volume-definitions"); len(got) != 1 || imageExists {
			t.Errorf("volumes = %+v; the image of volume 1 exists: %t", got, imageExists)
		}

		c.Must("POST", rollbackAA+"two", nil)
		if got := remainingSnapshots(t, c, "aa"); got != "one two" {
			t.Errorf("snapshots = %s", got)
		}
		c.ExpectData("aa", "before", "n1", "n2", "n3")
		for _, n := range []string{"n1", "n2", "n3"} {
			if got := c.Node(n).Machine.ReadContent(secondDevice(n), simhost.KeyUserData); got != "second" {
				t.Errorf("volume 1 on %s holds %q", n, got)
			}
		}
	})
}

// TestRollbackOnAnyStorage checks that on each kind of storage, the old volume can be removed while its
// snapshots remain.
func TestRollbackOnAnyStorage(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindLvmThin, v1.ProviderKindZfs, v1.ProviderKindZfsThin} {
		t.Run(string(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 2)
				defer c.Close()
				c.CreatePair(kind, nil)
				for _, text := range []string{"s1", "s2", "lost"} {
					c.WriteData("n1", text)
					if text != "lost" {
						c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: text})
					}
				}
				for _, to := range []string{"s1", "s2", "s1"} {
					c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/"+to, nil)
					c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
					c.ExpectData("data", to, "n1", "n2")
					if got := remainingSnapshots(t, c, "data"); got != "s1 s2" {
						t.Errorf("snapshots after the rollback to %s = %s", to, got)
					}
				}
			})
		})
	}
}

// TestRollbackWithOfflineNode checks that an offline node receives the snapshot's data when it returns.
func TestRollbackWithOfflineNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n3", "after")
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", rollbackAA+"s1", nil)
		c.ExpectData("aa", "before", "n2")
		c.Node("n1").Start(slog.New(slog.DiscardHandler))
		c.AwaitDisks("aa", healthyDisks)
		c.ExpectData("aa", "before", "n1", "n2", "n3")
		if got := remainingSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("snapshots = %s", got)
		}
	})
}

// TestRollbackReturnsTheThirdDisk checks that the tiebreaker of the other two does not take the place of that disk.
func TestRollbackReturnsTheThirdDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		c.Node("n3").Stop()
		c.Node("n3").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", "/v1/resource-definitions/data/snapshot-rollback/s1", nil)
		// The old replica goes only after the node has come online.
		c.Node("n3").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.After || p.Op != simhost.OpRemove {
				return simhost.Fault{}
			}
			return simhost.Fault{Kind: simhost.Fail}
		}))
		c.Node("n3").Start(c.Logger())
		time.Sleep(10 * time.Second)
		c.Node("n3").Machine.SetFaults(nil)
		time.Sleep(time.Minute) // simulated time, too short for balancing to make up for it
		if r, ok := c.World().Resources.Get("data", "n3"); !ok || r.Diskless != model.Diskful {
			t.Fatalf("n3 has %+v", r)
		}
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}

// TestOldReplicaIsNotRevived requests a replica on a node that still has its replica from before the rollback.
func TestOldReplicaIsNotRevived(t *testing.T) {
	for _, node := range []string{"n1", "n3"} { // with and without a disk
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.NewSnapshotFixture(t, nil)
			defer c.Close()
			c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
			c.WriteData("n3", "after")
			time.Sleep(time.Minute) // simulated time
			c.Node(node).Stop()
			c.Node(node).Machine.PowerLoss(0)
			time.Sleep(time.Minute) // simulated time
			c.Must("POST", rollbackAA+"s1", nil)
			path := "/v1/resource-definitions/aa/resources/" + node + "/make-available"
			c.ExpectRejected("POST", path, struct{}{}, "still being deleted", "rollback")
			c.Node(node).Start(c.Logger())
			time.Sleep(time.Minute) // simulated time
			c.Must("POST", path, struct{}{})
			c.AwaitDisks("aa", healthyDisks)
			c.ExpectData("aa", "before", "n1", "n2", "n3")
		})
	}
}

// TestRollbackRejected checks that a rollback changes nothing if the resource is in use or its safety
// snapshot cannot be taken.
func TestRollbackRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := false
		c := clustertest.NewSnapshotFixture(t, clustertest.FailSnapshotOn("n2", &fail))
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n3", "after")
		c.ExpectRejected("POST", rollbackAA+"none", nil, "'none'", "not found")
		c.ExpectRejected("POST", rollbackAA+"s1", v1.SnapshotRollback{ZfsRollbackStrategy: "typo"},
			"zfs_rollback_strategy", "'typo'")
		if err := c.Node("n3").Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("POST", rollbackAA+"s1", nil, "in use", "'n3'")
		if err := c.Node("n3").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // simulated time
		fail = true
		c.ExpectRejected("POST", rollbackAA+"s1", nil, "on node 'n2'")
		if got := remainingSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("snapshots = %s", got)
		}
		c.ExpectData("aa", "after", "n1", "n2", "n3")
	})
}

// TestRollbackResumesAutomatically checks that a rollback completes although the client stops waiting and the
// storage fails temporarily. The safety snapshot must be kept until the end.
func TestRollbackResumesAutomatically(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n3", "after")
		c.Node("n1").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.After || p.Op != simhost.OpRun || !slices.Contains(p.Cmd.Argv, "--detach") {
				return simhost.Fault{}
			}
			return simhost.Fault{Kind: simhost.Fail, Exit: 1}
		}))
		c.Call("POST", rollbackAA+"s1?wait=5s", nil)
		if got := remainingSnapshots(t, c, "aa"); !strings.Contains(got, "safety-snap-") {
			t.Errorf("no safety snapshot among %s", got)
		}
		c.ExpectRejected("POST", rollbackAA+"s1", nil, "in progress")
		c.ExpectRejected("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil, "running rollback")
		c.ExpectRejected("DELETE", "/v1/resource-definitions/aa", nil, "snapshot")
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("cp"))
		time.Sleep(time.Minute) // simulated time
		if got := remainingSnapshots(t, c, "aa"); !strings.Contains(got, "safety-snap-") {
			t.Errorf("no safety snapshot among %s", got)
		}
		c.Node("n1").Machine.SetFaults(nil)
		c.AwaitDisks("aa", healthyDisks)
		c.ExpectData("aa", "before", "n1", "n2", "n3")
		if got := remainingSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("snapshots = %s", got)
		}
	})
}

// TestRollbackToSnapshotWithoutReplica checks that a rollback is rejected if the snapshot exists only on a
// node without a diskful replica, because it would leave all replicas empty.
func TestRollbackToSnapshotWithoutReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		b := c.BackUp(v1.BackupCreate{RscName: "bb"})
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			LastBackup:    b.ID,
			TargetRscName: "aa",
			NodeName:      "n3",
			DownloadOnly:  true,
		})
		time.Sleep(20 * time.Second)
		c.ExpectActionableError("POST", "/v1/resource-definitions/aa/snapshot-rollback/"+b.OriginSnap, nil,
			"no diskful replica")
		time.Sleep(time.Minute)
		c.ExpectData("aa", "before", "n1", "n2")
	})
}

// TestCancelKeepsWritesToTheNewReplicas checks a rollback that is usable on n1 but stuck on n2.
func TestCancelKeepsWritesToTheNewReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Node("n2").Machine.SetFaults(clustertest.FailCommands("drbdmeta"))
		_, resp := c.Call("POST", "/v1/resource-definitions/aa/snapshot-rollback/s1", nil)
		d, _ := c.World().Definitions.Get("aa")
		if d.Rollback == nil || !strings.Contains(string(resp), "operation wait "+d.Rollback.Operation) {
			t.Fatalf("the response does not say that the rollback continues: %s", resp)
		}
		c.ExpectRejected("POST", "/v1/operations/"+d.Rollback.Operation+"/cancel", nil, "may have been written to")
	})
}

func TestRollbackObeysTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		const volumes = "/v1/resource-definitions/aa/volume-definitions"
		c.Must("POST", volumes, v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 1 << 20}})
		time.Sleep(time.Minute) // simulated time
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("DELETE", volumes+"/1", nil)
		c.Must("POST", volumes, v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096}})
		time.Sleep(time.Minute) // simulated time
		c.Must("PUT", "/v1/resource-groups/DfltRscGrp",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"Quota/StorageGiB": "1"}})
		c.ExpectRejected("POST", rollbackAA+"s1", nil, "quota")
		c.ExpectData("aa", "before", "n1", "n2", "n3")
	})
}
