package resource_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// stallNewDisk gives the tiebreaker of a resource a disk whose handshake stalls.
func stallNewDisk(t *testing.T, prepare func(*cluster.Node)) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 3)
	c.Spawn("two", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
	c.Node("n3").DRBD.StallAttach()
	prepare(c.Node("n3"))
	c.Call("PUT", "/v1/resource-definitions/data/resources/n3/toggle-disk/diskful/pool?wait=1s", nil)
	time.Sleep(2 * time.Minute) // simulated time
	return c
}

func TestStalledAttachEndsDespiteConcurrentStateChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stallNewDisk(t, func(n *cluster.Node) { n.DRBD.BlockStateChanges() })
		defer c.Close()
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.ExpectAlerts()
	})
}

func TestPersistentStallIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stallNewDisk(t, func(n *cluster.Node) {
			n.Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
				if !p.After && slices.Contains(p.Cmd.Argv, "disconnect") {
					return simhost.Fault{Kind: simhost.Hang}
				}
				return simhost.Fault{}
			}))
		})
		defer c.Close()
		if _, raised := c.AlertAbout("Replication is stalled on n3"); !raised {
			t.Errorf("alerts = %+v", cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts)
		}
		findings := cluster.Get[v1.Diagnosis](c, "/v1/resource-definitions/data/doctor").Findings
		if !slices.ContainsFunc(findings, func(f v1.DoctorFinding) bool { return f.Kind == v1.DoctorResync }) {
			t.Errorf("doctor findings = %+v", findings)
		}
	})
}
