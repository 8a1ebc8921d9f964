package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/sim"
)

// alertAbout returns the alert whose summary contains a text.
func alertAbout(c *Cluster, text string) (v1.Need, bool) {
	alerts := Get[v1.ClusterStatus](c, "/v1/status").Needs
	i := slices.IndexFunc(alerts, func(n v1.Need) bool { return strings.Contains(n.What, text) })
	if i < 0 {
		return v1.Need{}, false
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
	if !ok || alert.Severity != v1.NeedCritical || !strings.Contains(alert.Why, "not online") {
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
		if got := machine.FileMark("/pool/aa_00000.img", sim.MarkData); got != "only on n2" {
			t.Errorf("the disk on n2 holds %q", got)
		}
	})
}
