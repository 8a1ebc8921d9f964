package api

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestQuorumStaysOnWhenADaemonRestartsDuringAPartition(t *testing.T) {
	for name, restart := range map[string]func(*clustertest.Cluster){
		"controller": func(c *clustertest.Cluster) { c.StopController(); c.StartController() },
		"satellite":  func(c *clustertest.Cluster) { c.Node("n1").Disconnect() },
	} {
		t.Run(name, func(t *testing.T) {
			withThreeDisks(t, func(t *testing.T, c *clustertest.Cluster) {
				c.Node("n3").Disconnect()
				time.Sleep(time.Minute) // simulated time
				c.Must("DELETE", "/v1/nodes/n3/lost", nil)
				restart(c)
				for _, want := range []string{"majority", "off"} {
					time.Sleep(5 * time.Minute) // simulated time
					if d, _ := c.World().Definitions.Get("data"); d.Props["DrbdOptions/Resource/quorum"] != want {
						t.Errorf("quorum is not %s: %v", want, d.Props)
					}
					c.Node("n1").AllowConnections()
					c.Network.HealAll()
				}
			})
		})
	}
}

// withFourNodes runs a test on the resource "data", which has disks on n1, n2 and n3.
func withFourNodes(t *testing.T, fourth v1.ResourceCreate, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 4)
		defer c.Close()
		c.DefineResource("data", nil)
		c.Must("POST", dataPath+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool"),
			clustertest.ReplicaRequest("n2", "pool"), clustertest.ReplicaRequest("n3", "pool"), fourth})
		time.Sleep(2 * time.Minute) // simulated time
		test(t, c)
	})
}

func TestDiskThatAPartitionNeedsIsNotRemoved(t *testing.T) {
	voter := v1.ResourceCreate{Resource: &v1.Resource{NodeName: "n4", Flags: []string{"DRBD_DISKLESS"}}}
	withFourNodes(t, voter, func(_ *testing.T, c *clustertest.Cluster) {
		for _, node := range []string{"n2", "n3"} {
			c.Network.Cut("n1", node)
			c.Network.Cut("n4", node)
		}
		time.Sleep(time.Minute) // simulated time
		c.ExpectRejected("PUT", thirdPath+"/toggle-disk/diskless", nil, "need the quorum vote of this replica: n2")
	})
	withThreeDisks(t, func(_ *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", thirdPath+"/toggle-disk/diskless", nil) // it remains as the only diskless voter
		time.Sleep(time.Minute)                               // simulated time
		c.WriteData("n2", "newer")
	})
}

func TestEvictedNodeDoesNotBlockADeferredDeletion(t *testing.T) {
	client := v1.ResourceCreate{Resource: &v1.Resource{NodeName: "n4"}, DRBDClient: true}
	withFourNodes(t, client, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", dataPath, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": "false"}})
		c.Node("n4").Stop()
		c.Network.Isolate("n4")
		time.Sleep(time.Minute) // simulated time
		c.Must("PUT", "/v1/nodes/n4/evict", nil)
		c.StopController()
		c.StartController()
		time.Sleep(time.Minute) // simulated time
		c.Network.Cut("n1", "n2")
		c.Network.Cut("n1", "n3")
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", thirdPath, nil)
		for _, isKept := range []bool{true, false} {
			time.Sleep(5 * time.Minute) // simulated time
			if r, ok := c.World().Resources.Get("data", "n3"); (ok && r.Deleting != nil) != isKept {
				t.Errorf("the deletion is pending: %t, want %t", !isKept, isKept)
			}
			c.Network.Heal("n1", "n2")
			c.Network.Heal("n1", "n3")
		}
	})
}
