package snapshot_test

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

// waitingRollback returns a cluster in which a rollback of aa was accepted and the satellite of n1, the only
// node with the snapshot, then went offline. It also returns the name of the safety snapshot.
func waitingRollback(t *testing.T) (*clustertest.Cluster, string) {
	t.Helper()
	c := clustertest.NewSnapshotFixture(t, nil)
	c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1", Nodes: []string{"n1"}})
	c.WriteData("n3", "after")
	// Otherwise, n1 can finish its part between the response and the disconnection.
	disconnected := make(chan struct{})
	c.Node("n1").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		if slices.Contains(p.Cmd.Argv, "down") {
			<-disconnected
		}
		return simhost.Fault{}
	}))
	c.Must("POST", rollbackAA+"s1?wait=false", nil)
	c.Node("n1").Disconnect()
	close(disconnected)
	time.Sleep(2 * time.Minute) // simulated time
	alert, ok := c.AlertAbout("rollback of aa to snapshot s1 is waiting")
	if !ok || alert.Severity != v1.AlertCritical || !strings.Contains(alert.Cause, "not online") {
		c.Close()
		t.Fatalf("alert = %+v", alert)
	}
	return c, strings.TrimPrefix(alert.Command, "holdfast snapshot rollback aa ")
}

func TestRollbackWaitsForAnOfflineNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := waitingRollback(t)
		defer c.Close()
		c.Node("n1").AllowConnections()
		time.Sleep(2 * time.Minute) // simulated time
		c.AwaitDisks("aa", healthyDisks)
		c.ExpectData("aa", "before", "n1", "n2", "n3")
		if alert, ok := c.AlertAbout("rollback"); ok || remainingSnapshots(t, c, "aa") != "s1" {
			t.Errorf("leftovers: alert %+v, snapshots %s", alert, remainingSnapshots(t, c, "aa"))
		}
	})
}

func TestWaitingRollbackCanBeCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, safety := waitingRollback(t)
		defer c.Close()
		c.Must("POST", rollbackAA+safety, nil)
		c.Node("n1").AllowConnections()
		time.Sleep(2 * time.Minute) // simulated time
		c.AwaitDisks("aa", healthyDisks)
		c.ExpectData("aa", "after", "n1", "n2", "n3")
		if alert, ok := c.AlertAbout("rollback"); ok || remainingSnapshots(t, c, "aa") != "s1" {
			t.Errorf("leftovers: alert %+v, snapshots %s", alert, remainingSnapshots(t, c, "aa"))
		}
	})
}

func TestFailedRollbackIsStoredAndShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, safety := waitingRollback(t)
		defer c.Close()
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		time.Sleep(2 * time.Minute) // simulated time
		c.StopController()
		c.StartController()
		time.Sleep(2 * time.Minute) // simulated time
		c.ExpectData("aa", "after", "n2")
		alert, ok := c.AlertAbout("rollback of aa to snapshot s1 failed")
		if !ok || alert.Command != "holdfast snapshot delete aa "+safety {
			t.Fatalf("alert = %+v", alert)
		}
		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+safety, nil)
		if alert, ok := c.AlertAbout("rollback"); ok {
			t.Errorf("the alert remains: %+v", alert)
		}
	})
}

func TestUnreplicatedRollbackWaitsForEveryDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		c.StartWithDRBD(2)
		defer c.Close()
		c.DefineResource("aa", nil)
		for _, n := range []string{"n1", "n2"} {
			disk := clustertest.ReplicaRequest(n, "pool")
			disk.LayerList = []v1.LayerType{v1.LayerTypeStorage}
			c.Must("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{disk})
		}
		machine := c.Node("n2").Machine
		if err := machine.WriteAndAllocate(machine.LoopsOf("/pool/aa_00000.img")[0], 4096, "only on n2"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("POST", rollbackAA+"s1?wait=false", nil)
		c.Node("n2").Disconnect()
		time.Sleep(2 * time.Minute) // simulated time
		c.Node("n2").AllowConnections()
		time.Sleep(2 * time.Minute) // simulated time
		if got := machine.ReadFileContent("/pool/aa_00000.img", simhost.KeyUserData); got != "only on n2" {
			t.Errorf("the disk on n2 holds %q", got)
		}
	})
}

// stuckRollback returns a cluster in which the old disk of aa has been deleted and the new disk cannot be
// restored from the snapshot. The snapshot is on the given nodes, or on all of them.
func stuckRollback(t *testing.T, nodes ...string) (c *clustertest.Cluster, safety string) {
	t.Helper()
	c = clustertest.NewSnapshotFixture(t, nil)
	c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1", Nodes: nodes})
	c.WriteData("n3", "after")
	for _, n := range []string{"n1", "n2"} {
		c.Node(n).Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if !p.After && p.Op == simhost.OpRun && slices.Contains(p.Cmd.Argv, "/pool/aa_00000_s1.img") {
				return simhost.Fault{Kind: simhost.Fail, Exit: 1}
			}
			return simhost.Fault{}
		}))
	}
	c.Call("POST", rollbackAA+"s1", nil)
	time.Sleep(time.Minute) // simulated time
	alert, ok := c.AlertAbout("rollback of aa to snapshot s1 is waiting")
	if !ok {
		c.Close()
		t.Fatalf("alerts = %+v", cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts)
	}
	return c, strings.TrimPrefix(alert.Command, "holdfast snapshot rollback aa ")
}

func TestRollbackWithStuckReplicasCanBeCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, safety := stuckRollback(t)
		defer c.Close()
		c.Must("POST", rollbackAA+safety, nil)
		c.AwaitDisks("aa", healthyDisks)
		c.ExpectData("aa", "after", "n1", "n2", "n3")
		if got := remainingSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("snapshots = %s", got)
		}
	})
}

func TestBlankReplicaDoesNotCompleteARollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, safety := stuckRollback(t)
		defer c.Close()
		for _, n := range []string{"n1", "n2"} {
			c.Call("DELETE", "/v1/resource-definitions/aa/resources/"+n, nil)
		}
		time.Sleep(time.Minute) // simulated time
		c.Call("POST", "/v1/resource-definitions/aa/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
		time.Sleep(time.Minute) // simulated time
		if got := c.SnapshotData("n1", "aa", safety); got != "after" {
			t.Errorf("the safety snapshot holds %q", got)
		}
		alert, _ := c.AlertAbout("rollback of aa to snapshot s1 failed")
		if alert.Severity != v1.AlertCritical || strings.Contains(alert.Command, "delete") {
			t.Errorf("alert = %+v", alert)
		}
	})
}

// TestLostSourceLeavesTheSafetySnapshot checks that the alert leads to the previous data, and not to its deletion,
// if the only node that was restoring the snapshot is lost.
func TestLostSourceLeavesTheSafetySnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, safety := stuckRollback(t, "n1")
		defer c.Close()
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		time.Sleep(2 * time.Minute) // simulated time
		alert, _ := c.AlertAbout("rollback of aa to snapshot s1 failed")
		if alert.Severity != v1.AlertCritical || strings.Contains(alert.Command, "delete") {
			t.Errorf("alert = %+v", alert)
		}
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "saved"}})
		for _, part := range []string{"volume-definition", "resource"} {
			c.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-"+part+"/"+safety,
				v1.SnapshotRestore{ToResource: "saved"})
		}
		c.ExpectData("saved", "after", "n2")
	})
}

func TestRollbackOntoFullPoolIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1", Nodes: []string{"n2"}})
		c.WriteData("n3", "after")
		c.Node("n2").Machine.Fill("/pool", 0)
		time.Sleep(2 * time.Minute) // simulated time
		c.ExpectRejected("POST", rollbackAA+"s1", nil, "node 'n2'", "full")
		c.ExpectData("aa", "after", "n1", "n2", "n3")
		if got := remainingSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("snapshots = %s", got)
		}
	})
}

func TestRollbackOnAnEvacuatingNodeIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("PUT", "/v1/nodes/n3", v1.NodeModify{OverrideProps: map[string]string{"AutoplaceTarget": "false"}})
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		c.ExpectRejected("POST", rollbackAA+"s1", nil, "node 'n1'", "evacuated")
	})
}

func TestEvacuationDoesNotBlockARollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := waitingRollback(t)
		defer c.Close()
		c.Must("PUT", "/v1/nodes/n2/evacuate", nil)
		c.Node("n1").AllowConnections()
		time.Sleep(2 * time.Minute) // simulated time
		c.ExpectData("aa", "before", "n1")
	})
}
