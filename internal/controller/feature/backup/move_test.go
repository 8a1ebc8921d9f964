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

const aa = "/v1/resource-definitions/aa"

// withSnapshots returns a cluster whose resource aa has the snapshots s1 and s2 on n1 and n2.
func withSnapshots(t *testing.T) *clustertest.Cluster {
	c := clustertest.NewSnapshotFixture(t, nil)
	for _, name := range []string{"s1", "s2"} {
		c.WriteData("n1", "in "+name)
		c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: name})
	}
	c.WriteData("n1", "current")
	return c
}

// expectOn checks on the nodes themselves that both snapshots are on one node and not on another.
func expectOn(t *testing.T, c *clustertest.Cluster, node, other string) {
	t.Helper()
	time.Sleep(20 * time.Minute) // simulated time
	for _, name := range []string{"s1", "s2"} {
		_, isOnOther := c.Node(other).Machine.File("/pool/aa_00000_" + name + ".img")
		if got := c.SnapshotData(node, "aa", name); got != "in "+name || isOnOther {
			t.Errorf("%s on %s holds %q; it exists on %s: %t", name, node, got, other, isOnOther)
		}
		s := cluster.Get[v1.Snapshot](c, aa+"/snapshots/"+name)
		if nodes := strings.Join(s.Nodes, " "); len(s.Nodes) != 2 || !strings.Contains(nodes, node) {
			t.Errorf("%s is listed on %s", name, nodes)
		}
	}
	if t.Failed() {
		op := cluster.Get[[]v1.Operation](c, "/v1/operations")[0]
		t.Logf("last operation: %+v, %+v", op, op.Problem)
	}
	if n := c.World().Transfers.Len(); n > 0 {
		t.Errorf("%d transfers remain", n)
	}
}

func TestSnapshotsFollowAnEvacuation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSnapshots(t)
		defer c.Close()
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		expectOn(t, c, "n3", "n1")
		to := c.NewRestoreTarget("restored")
		to.Nodes = []string{"n3"}
		c.Must("POST", aa+"/snapshot-restore-resource/s2", to)
		c.ExpectData("restored", "in s2", "n3")
		c.Must("POST", aa+"/snapshot-rollback/s1", nil)
		time.Sleep(time.Minute) // simulated time
		c.ExpectData("aa", "in s1", "n2", "n3")
	})
}

func TestFailedMoveKeepsTheSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSnapshots(t)
		defer c.Close()
		c.Node("n3").Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.Op == simhost.OpWrite && strings.Contains(p.Path, "_s") && strings.HasSuffix(p.Path, ".img") {
				return simhost.Fault{Kind: simhost.Fail}
			}
			return simhost.Fault{}
		}))
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		expectOn(t, c, "n1", "n3")
		if failed := cluster.Get[[]v1.Operation](c, "/v1/operations?states=failed"); len(failed) != 2 {
			t.Errorf("failed operations = %+v", failed)
		}
		c.Node("n3").Machine.SetFaults(simhost.NoFaults{})
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		expectOn(t, c, "n3", "n1")
	})
}

func TestMoveIsRepeatedAfterARestartOfItsSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSnapshots(t)
		defer c.Close()
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		clustertest.Await(t, "the receiver", func() bool { return c.World().Transfers.Len() == 2 })
		c.Reboot("n1")
		c.ExpectAlerts()
		expectOn(t, c, "n3", "n1")
	})
}

func TestSnapshotWithoutADestinationRaisesAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSnapshots(t)
		defer c.Close()
		c.Network.HoldResync(true)
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		c.Must("DELETE", aa+"/resources/n3", nil)
		c.Must("DELETE", aa+"/resources/n1", nil)
		expectOn(t, c, "n1", "n3")
		alerts := cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts
		if !slices.ContainsFunc(alerts, func(a v1.Alert) bool { return strings.Contains(a.Message, "has snapshots") }) {
			t.Errorf("alerts = %+v", alerts)
		}
	})
}
