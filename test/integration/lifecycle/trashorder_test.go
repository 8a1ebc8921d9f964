package lifecycle_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// withThreeAges leaves "oldest" on the inactive n1, "older" on the inactive n2, and "newest" on the other nodes.
func withThreeAges(t *testing.T, nodes ...string) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, len(nodes))
	c.DefineResource("data", nil)
	for _, node := range nodes {
		c.Must("POST", dataPath+"/resources/"+node+"/make-available", map[string]any{"diskful": true})
	}
	time.Sleep(time.Minute) // simulated time
	c.WriteData("n1", "oldest")
	setActive(c, "deactivate", "n1")
	c.WriteData("n3", "older")
	setActive(c, "deactivate", "n2")
	c.WriteData("n3", "newest")
	return c
}

func expectN2SucceedsLostDisks(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	setActive(c, "activate", "n1")
	expectNoWrites(t, c, "n1")
	setActive(c, "activate", "n2")
	c.ExpectData("data", "older", "n1", "n2")
}

func TestTrashKeepsTheOrderOfDisksWithoutTheNewest(t *testing.T) {
	for name, tt := range map[string]struct {
		newest         []string
		isOldestActive bool
	}{
		"lone disk":              {newest: []string{"n3"}},
		"oldest disk is waiting": {newest: []string{"n3"}, isOldestActive: true},
		"two active disks":       {newest: []string{"n3", "n4"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := withThreeAges(t, append([]string{"n1", "n2"}, tt.newest...)...)
				defer c.Close()
				if tt.isOldestActive {
					setActive(c, "deactivate", "n3")
					setActive(c, "activate", "n1")
				}
				c.Must("DELETE", dataPath, nil)
				for _, node := range tt.newest {
					powerOff(c, node)
				}
				c.ExpectActionableError("POST", "/v1/trash/data/restore", nil, "node lost n3")
				for _, node := range tt.newest {
					c.Must("DELETE", "/v1/nodes/"+node+"/lost", nil)
				}
				c.Call("POST", "/v1/trash/data/restore", nil) // fails to make a waiting disk usable
				expectN2SucceedsLostDisks(t, c)
			})
		})
	}
}

func TestRecoveryKeepsTheOrderOfDisksWithoutTheNewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withThreeAges(t, "n1", "n2", "n3")
		defer c.Close()
		powerOff(c, "n3")
		c.LoseDatabase()
		for _, node := range []string{"n1", "n2"} {
			c.Node(node).Leave()
			c.CreateNode(node)
		}
		c.CreateNode("n3")
		c.Must("POST", "/v1/controller/recovery", nil)
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		expectN2SucceedsLostDisks(t, c)
	})
}
