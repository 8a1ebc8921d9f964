package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// alertAbout returns the alert whose summary contains a text.
func alertAbout(c *Cluster, text string) (v1.Alert, bool) {
	alerts := Get[v1.ClusterStatus](c, "/v1/status").Alerts
	i := slices.IndexFunc(alerts, func(n v1.Alert) bool { return strings.Contains(n.Message, text) })
	if i < 0 {
		return v1.Alert{}, false
	}
	return alerts[i], true
}

// waitingRollback returns a cluster in which a rollback of aa was accepted, and the satellite of n1,
// the only node with the snapshot, has been offline since. It also returns the safety snapshot.
func waitingRollback(t *testing.T) (*Cluster, string) {
	t.Helper()
	c := snapshotted(t, nil)
	c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1", Nodes: []string{"n1"}})
	put(t, c, "n3", "after")
	c.Must("POST", rollbackAA+"s1?wait=false", nil)
	c.Node("n1").Cut(true)
	time.Sleep(2 * time.Minute) // simulated time
	alert, ok := alertAbout(c, "rollback of aa to snapshot s1 is waiting")
	if !ok || alert.Severity != v1.AlertCritical || !strings.Contains(alert.Cause, "not online") {
		c.Close()
		t.Fatalf("the alert is %+v", alert)
	}
	return c, strings.TrimPrefix(alert.Command, "linstor snapshot rollback aa ")
}

func TestRollbackWaitsForAnOfflineNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := waitingRollback(t)
		defer c.Close()
		c.Node("n1").Cut(false)
		time.Sleep(2 * time.Minute) // simulated time
		awaitDisks(t, c, "aa", allUp)
		reading(t, c, "aa", "before", "n1", "n2", "n3")
		if alert, ok := alertAbout(c, "rollback"); ok || keptSnapshots(t, c, "aa") != "s1" {
			t.Errorf("left are the alert %+v and the snapshots %s", alert, keptSnapshots(t, c, "aa"))
		}
	})
}

func TestWaitingRollbackCanBeCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, safety := waitingRollback(t)
		defer c.Close()
		c.Must("POST", rollbackAA+safety, nil)
		c.Node("n1").Cut(false)
		time.Sleep(2 * time.Minute) // simulated time
		awaitDisks(t, c, "aa", allUp)
		reading(t, c, "aa", "after", "n1", "n2", "n3")
		if alert, ok := alertAbout(c, "rollback"); ok || keptSnapshots(t, c, "aa") != "s1" {
			t.Errorf("left are the alert %+v and the snapshots %s", alert, keptSnapshots(t, c, "aa"))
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
		reading(t, c, "aa", "after", "n2")
		alert, ok := alertAbout(c, "rollback of aa to snapshot s1 failed")
		if !ok || alert.Command != "linstor snapshot delete aa "+safety {
			t.Fatalf("the alert is %+v", alert)
		}
		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+safety, nil)
		if alert, ok := alertAbout(c, "rollback"); ok {
			t.Errorf("the alert remains: %+v", alert)
		}
	})
}

func TestUnreplicatedRollbackWaitsForEveryDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, testLog(t))
		fill(c, 2)
		defer c.Close()
		defined(c, "aa", nil)
		for _, n := range []string{"n1", "n2"} {
			disk := onPool(n, "pool")
			disk.LayerList = []v1.LayerType{v1.LayerTypeStorage}
			c.Must("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{disk})
		}
		machine := c.Node("n2").Machine
		if err := machine.WriteThrough(machine.LoopsOf("/pool/aa_00000.img")[0], 4096, "only on n2"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("POST", rollbackAA+"s1?wait=false", nil)
		c.Node("n2").Cut(true)
		time.Sleep(2 * time.Minute) // simulated time
		c.Node("n2").Cut(false)
		time.Sleep(2 * time.Minute) // simulated time
		if got := machine.FileMark("/pool/aa_00000.img", simhost.MarkData); got != "only on n2" {
			t.Errorf("the disk on n2 holds %q", got)
		}
	})
}

// stuckRollback returns a cluster in which the old disk of aa is deleted and the new one cannot be filled.
func stuckRollback(t *testing.T) (c *Cluster, safety string) {
	t.Helper()
	c = snapshotted(t, nil)
	c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
	put(t, c, "n3", "after")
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
	alert, ok := alertAbout(c, "rollback of aa to snapshot s1 is waiting")
	if !ok {
		c.Close()
		t.Fatalf("the alerts are %+v", Get[v1.ClusterStatus](c, "/v1/status").Alerts)
	}
	return c, strings.TrimPrefix(alert.Command, "linstor snapshot rollback aa ")
}

func TestRollbackWithStuckReplicasCanBeCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, safety := stuckRollback(t)
		defer c.Close()
		c.Must("POST", rollbackAA+safety, nil)
		awaitDisks(t, c, "aa", allUp)
		reading(t, c, "aa", "after", "n1", "n2", "n3")
		if got := keptSnapshots(t, c, "aa"); got != "s1" {
			t.Errorf("the snapshots are %s", got)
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
		c.Call("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{onPool("n1", "pool")})
		time.Sleep(time.Minute) // simulated time
		if _, ok := alertAbout(c, "rollback of aa to snapshot s1 failed"); !ok || kept(c, "n1", "aa", safety) != "after" {
			t.Errorf("alert: %t; the safety snapshot holds %q", ok, kept(c, "n1", "aa", safety))
		}
	})
}

func TestReplicaThatIsBeingDeletedHasNoDevicePath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := unreplicatedCluster(t)
		defer c.Close()
		if err := c.Node("n2").Machine.Hold(device(c, "data", "n2")); err != nil {
			t.Fatal(err)
		}
		c.Call("DELETE", "/v1/resource-definitions/data/resources/n2", nil)
		time.Sleep(time.Minute) // simulated time
		volumes := Get[[]v1.Volume](c, "/v1/resource-definitions/data/resources/n2/volumes")
		if len(volumes) != 1 || volumes[0].DevicePath != "" {
			t.Errorf("the volumes are %+v", volumes)
		}
	})
}
