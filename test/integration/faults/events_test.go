package faults_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// expectEvents runs steps a simulated minute apart, and compares the last events of the resource "data".
func expectEvents(t *testing.T, c *clustertest.Cluster, want string, steps ...func()) {
	t.Helper()
	c.Dir = t.TempDir()
	c.StartWithDRBD(3)
	defer c.Close()
	c.Spawn("three", "data")
	for _, step := range steps {
		step()
		time.Sleep(time.Minute)
	}
	got := ""
	for _, e := range slices.Backward(cluster.Get[[]v1.ClusterEvent](c, "/v1/view/events?resources=data")) {
		got += e.Message + " "
	}
	if !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		const want = "Node n1 went offline. data failed over from n1 to n2. Node n1 is online again. " +
			"The resync of data to n1 started. The resync of data to n1 finished. " +
			"All replicas on n1 are in sync again. data: I/O is suspended on n2. " +
			"Resolved: data: I/O is suspended on n2. "
		expectEvents(t, c, want,
			func() { c.HoldOpen("n1") },
			func() { c.Node("n1").Stop(); c.Node("n1").Machine.PowerLoss(0) },
			func() { c.HoldOpen("n2"); c.WriteData("n2", "new") },
			func() { c.Network.HoldResync(true); c.Node("n1").Start(c.Logger()) },
			func() { c.Network.HoldResync(false) },
			func() { c.Network.Isolate("n2") },
			func() { c.Network.HealAll() })
	})
}

// TestEventsOfNodeThatFailsWithLeader also checks that a further restart does not repeat the outage.
func TestEventsOfNodeThatFailsWithLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		expectEvents(t, c, "Node n1 is offline. data failed over from n1 to n2. ",
			func() { c.HoldOpen("n1") },
			func() {
				c.StopController()
				c.Node("n1").Stop()
				c.Node("n1").Machine.PowerLoss(0)
				c.StartController()
			},
			func() { c.HoldOpen("n2") },
			func() { c.StopController(); c.StartController() })
	})
}
