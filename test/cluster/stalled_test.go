package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// stallNewDisk gives the tiebreaker of a resource a disk whose handshake stalls.
func stallNewDisk(t *testing.T, prepare func(*Node)) *Cluster {
	t.Helper()
	c := replicated(t, 3)
	spawn(c, "two", "data")
	awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
	c.Node("n3").DRBD.StallAttach()
	prepare(c.Node("n3"))
	c.Call("PUT", "/v1/resource-definitions/data/resources/n3/toggle-disk/diskful/pool?wait=1s", nil)
	time.Sleep(2 * time.Minute) // simulated time
	return c
}

func TestStalledAttachEndsDespiteConcurrentStateChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stallNewDisk(t, func(n *Node) { n.DRBD.BlockStateChanges() })
		defer c.Close()
		awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up, "n3": up})
		expectAlerts(t, c)
	})
}

func TestLastingStallIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stallNewDisk(t, func(n *Node) {
			n.Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
				if !p.After && slices.Contains(p.Cmd.Argv, "disconnect") {
					return simhost.Fault{Kind: simhost.Hang}
				}
				return simhost.Fault{}
			}))
		})
		defer c.Close()
		if _, raised := alertAbout(c, "Replication is stalled on n3"); !raised {
			t.Errorf("the alerts are %+v", Get[v1.ClusterStatus](c, "/v1/status").Alerts)
		}
		findings := Get[v1.Diagnosis](c, "/v1/resource-definitions/data/doctor").Findings
		if !slices.ContainsFunc(findings, func(f v1.DoctorFinding) bool { return f.Kind == v1.DoctorResync }) {
			t.Errorf("the doctor finds %+v", findings)
		}
	})
}
